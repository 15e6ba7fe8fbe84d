# The targets to start with. `make help` also lists those in make/.

# macOS has make 3.81, which ignores .SHELLFLAGS.
SHELL := /bin/bash -euo pipefail
.DEFAULT_GOAL := help

# The other files name the variables of these two in their prerequisites.
include make/common.mk make/tools.mk
include $(patsubst %,make/%.mk,test lint long nodes bench generate release help)

.PHONY: demo
demo: need-rust ## Run the demo, without a cluster (ARGS=--once exits when done)
	@cargo run -- demo $(ARGS)

.PHONY: test-core
test-core: need-rust ## Test only the rules (crates/core), without building the server's dependencies
	$(call step,the core (CASES=$(CASES)))
	@CASES=$(CASES) cargo test -p zonewise-core --no-fail-fast

TEST_STEPS := test-build test-library test-docs test-process test-chart test-others

.PHONY: test
test: need-rust ## Run the tests that need no control plane
	@mkdir -p $(TARGET)
	@status=0; $(run_steps) $(TEST_STEPS) 2>&1 | tee $(TARGET)/test.log || status=$$?; tests/count $(TARGET)/test.log; exit $$status

LINT_STEPS := format-check lint-scripts lint-image lint-page lint-rust lint-layers lint-go

.PHONY: lint
lint: need-rust-and-go ## Fail on code that is not formatted, and on warnings
	@$(run_steps) $(LINT_STEPS)

# lint-layers reuses the build of the tests. The steps that compile Kubernetes come late, so that its build in the
# background has done most of their work.
CI_STEPS := prometheus-tools chart-tools $(filter-out lint-layers lint-go,$(LINT_STEPS)) docs test lint-layers test-ignored \
	test-page quantities test-peers lint-go test-cluster-ci

# Many steps leave a core idle, which builds the control plane meanwhile. If that fails, the step that needs it shows why.
.PHONY: ci
ci: need-rust-and-go ## Run all checks that a change must pass
	@nice -n 19 $(MAKE) $(CONTROLPLANE) >/dev/null 2>&1 & trap 'kill $$! 2>/dev/null || true' EXIT; \
		IN_CI=1 $(run_steps) $(CI_STEPS)
