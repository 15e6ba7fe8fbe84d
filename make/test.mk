# The tests of `make test` and `make ci`.

LIBRARY_TESTS := --lib --test core --test corpus
PAGE_NODE := ZONEWISE_TEST_BINARY=$(TARGET)/debug/zonewise node
# Most tests wait for a process or the API server rather than for the processor.
TEST_THREADS := --test-threads 8
# Scales the number of cases in random tests.
ifeq ($(origin CASES),undefined)
CASES = 0.1
ci: CASES = 1
endif

# Cargo ignores this variable when it decides what to rebuild, so make and plain cargo share their builds.
test-core test-build test-library: export RUSTC_WRAPPER ?= $(abspath tests/rustc-wrapper)

# One build for all steps keeps every core busy.
.PHONY: test-build
test-build: need-rust
	$(call step,building the tests)
	@cargo test --workspace --no-run $(LIBRARY_TESTS) --test process

.PHONY: test-library
test-library: need-rust
	$(call step,the library (CASES=$(CASES)))
	@CASES=$(CASES) cargo test --workspace $(LIBRARY_TESTS) --no-fail-fast

.PHONY: test-docs
test-docs: need-rust
	$(call step,examples in the documentation)
	@cargo test --workspace --doc

# These tests open more than the 256 files that macOS allows by default.
.PHONY: test-process
test-process: need-rust
	$(call step,the binary against scripted servers)
	@$(NEED_PROMETHEUS) || true
	@ulimit -Sn 4096 || true; cargo test --workspace --test process --no-fail-fast -- --test-threads 12

# These tests take minutes, so the first `make test` in a checkout leaves them out, even if helm is installed.
# `make ci` adds those with helm 3, promtool and helm-docs. In one run, all tests share what helm has rendered.
.PHONY: test-chart
test-chart: need-rust
	$(call step,the chart)
	@if [ -x $(HELM) ]; then \
		$(CHART_ENV) cargo test --workspace --test chart --no-fail-fast $(if $(IN_CI),-- --include-ignored); \
		else echo 'SKIPPED: the chart (run `make chart-tools` first)'; fi

# tests/count repeats these in the last line of `make test`. `make ci` runs the first three in other steps.
.PHONY: test-others
test-others:
	$(call step,suites with a target of their own)
ifndef IN_CI
	@printf 'SKIPPED: %s\n' 'the control plane (`make test-cluster`)' 'the status page (`make test-page`)' \
		'the Go programs (`make test-peers quantities test-connections`)'
endif
	@printf 'SKIPPED: %s\n' 'real nodes (`make test-nodes`)'

.PHONY: test-ignored
test-ignored: need-rust
	$(call step,inputs at the limit of their size)
	@cargo test --workspace --test process --no-fail-fast -- --ignored

.PHONY: test-page
test-page: page-tools prometheus-tools ## Test the status page in a browser (needs Node.js, Chromium and chromedriver)
	$(call step,the status page in Chromium)
	@$(PAGE_NODE) --test --test-reporter spec --test-concurrency 1 tests/page/page.test.js tests/page/savings.test.js

.PHONY: test-cluster
test-cluster: need-rust prometheus-tools $(CONTROLPLANE) $(HELM) $(KUSTOMIZE) ## Test zonewise on a real control plane (builds it first)
	$(call step,on the control plane (CASES=$(CASES)))
	@CASES=$(CASES) $(CLUSTER_ENV) cargo test --workspace --test cluster --no-fail-fast -- $(TEST_THREADS)

.PHONY: test-cluster-ci
test-cluster-ci: need-rust $(CONTROLPLANE) $(CHART_TOOLS) $(PAGE_MODULES)
	$(call step,on the control plane (CASES=$(CASES)))
	@CASES=$(CASES) $(CLUSTER_ENV) cargo test --workspace --test cluster -- --include-ignored --skip long:: --skip traffic:: $(TEST_THREADS)

.PHONY: chart-test
chart-test: need-rust $(CONTROLPLANE) $(CHART_TOOLS) ## Test only the chart, with helm 4 and 3 and on the control plane
	$(call step,the chart)
	@$(CHART_ENV) cargo test --workspace --test chart -- --include-ignored
	@$(CLUSTER_ENV) cargo test --workspace --test cluster chart:: -- --include-ignored $(TEST_THREADS)

# lint-go vets this module. go test would analyze all its dependencies again, because it passes other flags.
.PHONY: test-peers
test-peers: need-go
	$(call step,the Go peer that benchmarks compare with)
	@cd benches/peers && $(call fast_go,test) -vet=off ./...

GUNICORN := $(abspath $(TARGET))/gunicorn/bin/gunicorn

$(GUNICORN): tests/connections/requirements.txt
	@python3 -c 'import ensurepip' 2>/dev/null || .ci/need ensurepip:python3-venv
	@python3 -m venv --clear $(dir $(@D))
	@$(@D)/pip install --quiet --disable-pip-version-check --requirement $<

.PHONY: test-connections
test-connections: need-go $(GUNICORN)
	$(call step,the code that limits the age of connections)
	@cd tests/connections && PATH="$(dir $(GUNICORN)):$$PATH" $(call fast_go,test) -vet=off -count=1 ./...

.PHONY: quantities
quantities: need-go ## Check the CPU vectors against apimachinery's parser
	$(call step,CPU quantities by apimachinery)
	@cd tests/quantities && $(call fast_go,run) . | cmp - ../../crates/hints/tests/vectors/quantities.jsonl && echo '5,000 expected values are as committed'
