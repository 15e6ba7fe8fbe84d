# The steps of `make lint`, and the audit.

SHELL_SCRIPTS := .ci/package-chart .ci/require .ci/steps benches/prometheus.sh fuzz/run tests/count tests/fetch-prometheus tests/fetch-tool tests/install.sh tests/rustc-wrapper tests/released/record
SHELL_SCRIPTS += .ci/image .ci/image-sources .ci/stand-in .ci/test-image $(wildcard tests/platforms/*)
SHELL_SCRIPTS += $(addprefix tests/nodes/,build-release gunicorn-image prepare test-cleanup) $(filter-out %.yaml,$(wildcard tests/nodes/cluster/*))
CRATES := zonewise $(addprefix zonewise-,$(notdir $(wildcard crates/*)) fuzz)
GO_MODULES := tests/connections tests/controlplane tests/nodes tests/quantities benches/peers

.PHONY: format-check
format-check: need-rust-and-go
	$(call step,format)
	@cargo fmt --check
	@unformatted=$$(gofmt -l $(GO_MODULES)); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }

.PHONY: lint-scripts
lint-scripts: $(ACTIONLINT)
	$(call step,lint: the workflows and shell scripts)
	@$(ACTIONLINT)
	@.ci/need shellcheck:shellcheck
	@shellcheck $(SHELL_SCRIPTS)

.PHONY: lint-image
lint-image: need-rust
	$(call step,lint: the sources of the image)
	@.ci/image-sources

.PHONY: lint-page
lint-page: $(PAGE_MODULES)
	$(call step,lint: JavaScript)
	@tests/page/node_modules/.bin/eslint --config tests/page/eslint.config.js --max-warnings 0 crates/server/src/page tests/page
	@tests/page/node_modules/.bin/tsc --project tests/page

.PHONY: lint-rust
lint-rust: need-rust
	$(call step,lint: Rust)
	@cargo clippy $(LINT_FOLDER) --workspace --all-targets -- -D warnings

# A workspace build hides a feature that only another crate turns on. That matters once the crates are packaged.
.PHONY: lint-crates
lint-crates: need-rust
	$(call step,lint: each crate alone)
	@for crate in $(CRATES); do cargo clippy --package $$crate --all-targets -- -D warnings; done

.PHONY: lint-layers
lint-layers: need-rust
	$(call step,lint: dependencies between modules and on other crates)
	@cargo test --quiet --workspace --test core layers
	@packages=$$(cargo tree -p zonewise-core --prefix none); ! grep -E '^(tokio|kube|k8s-openapi|hyper|axum|rustls|clap) ' <<<"$$packages" || \
		{ echo 'zonewise-core must not depend on these crates'; exit 1; }

.PHONY: lint-go
lint-go: need-go
	$(call step,lint: Go)
	@for module in $(GO_MODULES); do $(call fast_go,vet -C $$module) ./...; done

.PHONY: audit
audit: need-rust $(CARGO_DENY) $(CARGO_AUDIT) ## Check the crates' licenses, sources and advisories (ADVISORY_DB names a local database)
	$(call step,licenses and sources)
	@$(CARGO_DENY) --locked check bans licenses sources
	@.ci/crates $(TARGET)/audit
	$(call step,advisories and yanked crates)
	@$(CARGO_AUDIT) audit --deny warnings $(if $(ADVISORY_DB),--no-fetch --db $(ADVISORY_DB))
