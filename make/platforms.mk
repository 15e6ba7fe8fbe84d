# Checks of the other platforms of a release, on Linux. `make release-check` runs them, and `make ci` does not.

# Another compiler would replace the builds of the machine's own, so it has a folder of its own.
CROSS_TARGET := $(TARGET)/platforms
# That compiler is older than `rust-version`, and has one of the functions that zonewise calls only as an unstable feature.
CROSS_FLAGS := RUSTC_BOOTSTRAP=1 RUSTFLAGS='-Zcrate-attr=feature(result_option_map_or_default) -Aunused_features'
CROSS_ENV := PATH="$(abspath $(CROSS_RUST))/bin:$$PATH" CARGO_TARGET_DIR=$(CROSS_TARGET) $(CROSS_FLAGS)
ARM64_ENV := $(CROSS_ENV) CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc \
	CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER=$(abspath tests/platforms/qemu-arm64)

# The tests need Unix. Some run only on Linux, so their helpers are unused on macOS.
.PHONY: lint-platforms
lint-platforms: $(CROSS_RUST) ## Run clippy for macOS and Windows, without their SDKs (Linux, needs micromamba)
	$(call step,lint: macOS and Windows)
	@for system in $(WINDOWS) $(MACOS); do $(CROSS_ENV) tests/platforms/lint $$system --package zonewise -- -D warnings; done
	@$(CROSS_ENV) tests/platforms/lint $(MACOS) --workspace --all-targets -- -D warnings -A unused -A clippy::unused_self

.PHONY: test-arm64
test-arm64: test-arm64-core test-arm64-serve ## Run the tests of the core, and those of `serve` with TLS, on arm64 under qemu (Linux, needs micromamba)

.PHONY: arm64-tools
arm64-tools: $(CROSS_RUST)
	@.ci/need aarch64-linux-gnu-gcc:gcc-aarch64-linux-gnu /usr/aarch64-linux-gnu/lib/libc.so:libc6-dev-arm64-cross qemu-aarch64:qemu-user

.PHONY: test-arm64-core
test-arm64-core: arm64-tools
	$(call step,the core on arm64 (CASES=$(CASES)))
	@$(ARM64_ENV) CASES=$(CASES) RUSTC_WRAPPER=$(abspath tests/rustc-wrapper) \
		cargo test --locked --ignore-rust-version --target $(ARM64) $(RULE_CRATES) --lib --test core --no-fail-fast

# The tests run on this machine, and only the program runs under qemu.
.PHONY: test-arm64-serve
test-arm64-serve: need-rust arm64-tools
	$(call step,serve with TLS on arm64)
	@$(ARM64_ENV) cargo build --locked --ignore-rust-version --target $(ARM64) --bin zonewise
	@printf '#!/bin/sh\nexec "%s" "%s" "$$@"\n' $(abspath tests/platforms/qemu-arm64) $(CROSS_TARGET)/$(ARM64)/debug/zonewise >$(CROSS_TARGET)/zonewise
	@chmod +x $(CROSS_TARGET)/zonewise
	@ZONEWISE_TEST_BINARY=$(CROSS_TARGET)/zonewise cargo test --workspace --test process -- serve::answers:: serve::certificates:: serve::clients::
