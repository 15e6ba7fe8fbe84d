# The targets to start with. `make help` also lists those in make/.

# macOS has make 3.81, which ignores .SHELLFLAGS.
SHELL := /bin/bash -euo pipefail
.DEFAULT_GOAL := help

# The other files name the variables of these two in their prerequisites.
include make/common.mk make/tools.mk
include $(patsubst %,make/%.mk,test lint platforms long nodes bench generate release help)

# This package has no example programs, but --examples turns on the features of its
# dev-dependencies. So `make test` reuses this whole build.
.PHONY: demo
demo: need-rust ## Run the demo, without a cluster (ARGS=--once exits when done)
	@cargo build --bins --examples --target-dir "$${CARGO_TARGET_DIR:-target}"
	@"$${CARGO_TARGET_DIR:-target}/debug/zonewise" demo $(ARGS)

.PHONY: test-core
test-core: need-rust ## Test only the rules and reports, without building the server's dependencies
	$(call step,the core (CASES=$(CASES)))
	@CASES=$(CASES) cargo test $(RULE_CRATES) --no-fail-fast

TEST_STEPS := test-build test-library test-docs test-process test-chart test-others

.PHONY: test
test: need-rust ## Run the tests that need no control plane
	@mkdir -p $(TARGET)
	@status=0; $(run_steps) $(TEST_STEPS) 2>&1 | tee $(TARGET)/test.log || status=$$?; tests/count $(TARGET)/test.log; exit $$status

LINT_STEPS := format-check lint-scripts lint-image lint-page lint-rust lint-layers lint-go

.PHONY: lint
lint: need-rust-and-go ## Fail on code that is not formatted, and on warnings
	@$(run_steps) $(LINT_STEPS)

# Tests often wait, and many builds use only one core. The idle time builds the control plane, and then runs these steps
# without output. They run again at the end, where their caches answer at once and any failure shows.
IDLE_STEPS := lint-rust docs test-peers lint-go
# lint-layers reuses the build of the tests. A step of tests comes last, so that the output ends with their result.
CI_STEPS := prometheus-tools chart-tools $(filter-out lint-layers $(IDLE_STEPS),$(LINT_STEPS)) test lint-layers \
	test-page quantities test-connections test-cluster-ci $(IDLE_STEPS) test-ignored

# Cargo locks its folder, so these steps would hold up the tests.
ifdef IN_CI
LINT_FOLDER := --target-dir '$(TARGET)/lint'
endif

.PHONY: ci
ci: need-rust-and-go ## Run all checks that a change must pass
	@export IN_CI=1; set -m; nice -n 19 $(MAKE) --keep-going $(CONTROLPLANE) $(IDLE_STEPS) </dev/null >/dev/null 2>&1 & \
		set +m; trap 'kill -- -$$! 2>/dev/null || true' EXIT; $(run_steps) $(CI_STEPS)
