# `make help` lists the targets.

# macOS has make 3.81, which ignores .SHELLFLAGS.
SHELL := /bin/bash -euo pipefail
.DEFAULT_GOAL := help

# Where cargo builds.
TARGET := $(abspath $(or $(CARGO_TARGET_DIR),target))
DIST := $(TARGET)/dist/zonewise
# Built tools are kept here, keyed by version and sources.
CACHE := .cache
SHA256 := $(shell command -v sha256sum || echo shasum -a 256)
KUBERNETES := v1.37.2
CONTROLPLANE_SOURCES := $(wildcard tests/controlplane/*.go) tests/controlplane/go.mod tests/controlplane/go.sum
# Without these flags the API server reports v0.0.0, which fails the chart's kubeVersion.
version_ldflags = -s -w $(foreach it,gitVersion=$(1) gitMajor=1 gitMinor=$(word 2,$(subst ., ,$(1))),-X k8s.io/component-base/version.$(it))
CONTROLPLANE_LDFLAGS := $(call version_ldflags,$(KUBERNETES))
CONTROLPLANE_KEY := $(KUBERNETES)-$(shell (cat $(CONTROLPLANE_SOURCES); echo '$(CONTROLPLANE_LDFLAGS)') | $(SHA256) | cut -c1-12)
CONTROLPLANE := $(CACHE)/controlplane/$(CONTROLPLANE_KEY)/controlplane
# The versions of Kubernetes that `make compat` tests.
VERSIONS := v1.33.13 v1.35.12 $(KUBERNETES)
VERSIONED := $(CACHE)/versioned/%-$(shell cat tests/controlplane/versioned/* | $(SHA256) | cut -c1-12)/versioned
# The program with the API server, controllers and scheduler of version $(1).
components_of = $(if $(filter $(KUBERNETES),$(1)),$(CONTROLPLANE),$(subst %,$(1),$(VERSIONED)))
ACTIONLINT := $(CACHE)/actionlint/v1.7.12/actionlint
FUZZ_SECONDS ?= 60
FUZZ := FUZZ_OUTPUT=$(TARGET)/fuzz FUZZ_SECONDS=$(FUZZ_SECONDS) fuzz/run
CARGO_DENY := $(CACHE)/cargo-deny/0.22.3/bin/cargo-deny
CARGO_AUDIT := $(CACHE)/cargo-audit/0.23.0/bin/cargo-audit
SEMVER_CHECKS := $(CACHE)/cargo-semver-checks/0.51.0/bin/cargo-semver-checks
# The commit of the latest release.
RELEASED := 49f0376a738445841fef03781e108892114d1d1b
# Tools of the chart. Helm 4.2 can wait without end for the deletion of a hook, so 4.3 is worth a build where no package has it.
HELM := $(CACHE)/helm/v4.3.1/helm
HELM_3 := $(CACHE)/helm/v3.19.0/helm
HELM_DOCS := $(CACHE)/helm-docs/v1.14.2/helm-docs
PROMTOOL := $(CACHE)/prometheus/promtool
# The module v0.316 is Prometheus 3.16.
PROMETHEUS_MODULE := v0.316.0
# The stores that the tests of queries use, besides the system's Prometheus.
PROMETHEUS_3 := $(CACHE)/prometheus-3/$(PROMETHEUS_MODULE)/prometheus
PROMTOOL_3 := $(dir $(PROMETHEUS_3))promtool
VICTORIA_METRICS := $(CACHE)/victoria-metrics/v1.148.9/victoria-metrics
STORES := $(if $(filter 1,$(ZONEWISE_NO_STORES)),,$(PROMETHEUS_3) $(VICTORIA_METRICS))
PROMETHEUS_OPERATOR := github.com/prometheus-operator/prometheus-operator@v0.85.0
CERT_MANAGER := github.com/cert-manager/cert-manager@v1.21.2
CHART_CRDS := $(CACHE)/crds/$(subst /,+,$(notdir $(PROMETHEUS_OPERATOR))+$(notdir $(CERT_MANAGER)))
CHART_TOOLS := $(HELM) $(HELM_3) $(HELM_DOCS) $(PROMTOOL) $(CHART_CRDS)
CHART_ENV := ZONEWISE_HELM=$(abspath $(HELM)) ZONEWISE_HELM_3=$(abspath $(HELM_3)) ZONEWISE_HELM_DOCS=$(abspath $(HELM_DOCS)) \
	ZONEWISE_CRDS=$(abspath $(CHART_CRDS))
CLUSTER_ENV := ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) $(CHART_ENV)
PAGE_MODULES := tests/page/node_modules/.package-lock.json
PAGE_NODE := ZONEWISE_TEST_BINARY=$(TARGET)/debug/zonewise node
PANIC_TEST := serve::answers::a_panic_in_a_decision_affects_only_its_request
FULL_SIZE := certificates::rotations_under_load certificates::files_swapped_under_load \
	controller::nodes_join_one_zone controller::a_rollout_is_left_alone \
	rewrites::auto_beside_the_key_shortens_a_restart
# Most tests wait for a process or the API server rather than for the processor.
TEST_THREADS := --test-threads 8
# Scales the number of cases in random tests.
ifeq ($(origin CASES),undefined)
CASES = 0.1
ci: CASES = 1
endif
SHELL_SCRIPTS := .ci/package-chart .ci/require .ci/steps benches/prometheus.sh fuzz/run tests/count tests/fetch-prometheus tests/fetch-tool tests/install.sh tests/rustc-wrapper tests/released/api tests/released/record tests/released/links
SHELL_SCRIPTS += .ci/image-sources .ci/stand-in .ci/test-image
SHELL_SCRIPTS += $(addprefix tests/nodes/,build-release prepare test-cleanup) $(filter-out %.yaml,$(wildcard tests/nodes/cluster/*))
CRATES := zonewise $(addprefix zonewise-,$(notdir $(wildcard crates/*)) fuzz)
GO_MODULES := tests/controlplane tests/nodes tests/quantities benches/peers
# With equal flags, go build, test and vet share their cache. Otherwise go vet would compile Kubernetes again.
export GOFLAGS := $(strip $(GOFLAGS) -trimpath)
# Runs a go subcommand for test tools. Without debug information and inlining, and with fewer garbage collections, they
# compile about a third faster. Benchmarks use the default flags.
fast_go = GOGC=400 go $(1) -gcflags='all=-dwarf=false -l' -gcflags=std=-dwarf=false

# Prints the step and the seconds since make started.
ifndef BEGAN
export BEGAN := $(shell date +%s)
endif
step = @printf '\n== %s (%d s so far)\n' '$(1)' $$(($$(date +%s) - $(BEGAN)))

# Waits for the last background job, and prints progress every 20 s. Ctrl-C ends the job.
wait_for_job = trap 'kill -- -$$! 2>/dev/null || true' EXIT; while kill -0 $$! 2>/dev/null; do sleep 1; (( SECONDS % 20 )) || echo "  still building, $$SECONDS s"; done; wait $$!
# Builds the target from the Go package $(1), with the flags $(2). An interrupted build leaves no file.
go_install = { .ci/require go; echo 'Building $(1): up to 3 minutes'; mkdir -p $(@D); set -m; \
	GOBIN=$(abspath $(@D)) $(call fast_go,install) -ldflags '-s -w' $(2) $(1) & $(wait_for_job); }
# Takes the target from the PATH or from the conda package $(1), or else builds the Go package $(2). Its folder names the version.
fetch_or_build = tests/fetch-tool $@ $(1) || $(call go_install,$(2)@$(notdir $(@D)))

# Each step is a target. All steps run, and the last lines name those that failed.
run_steps = MAKE='$(MAKE)' CASES=$(CASES) .ci/steps
LIBRARY_TESTS := --lib --test core --test corpus
TEST_STEPS := test-build test-library test-docs test-process test-chart test-others
LINT_STEPS := format-check lint-scripts lint-image lint-page lint-rust lint-layers lint-go
# lint-layers reuses the build of the tests. The steps that compile Kubernetes come late, so that its build in the
# background has done most of their work.
CI_STEPS := prometheus-tools chart-tools $(filter-out lint-layers lint-go,$(LINT_STEPS)) docs test lint-layers test-ignored \
	test-page quantities test-peers lint-go test-cluster-ci
# With the stores, the process tests try each query on all of them.
RELEASE_STEPS := test-image test-api prometheus-tools stores test-process test-alerts fuzz-build test-panic test-install test-traffic test-load-loop test-opt-in

.PHONY: $(TEST_STEPS) $(CI_STEPS) $(RELEASE_STEPS)
.PHONY: help demo test-core page-tools screenshot test-cluster ci full-size controlplane chart-readme lint bench simulate-bench replica-table memory-bench image clean

# Prints the heading $(1), and the targets $(2) with the text after their two number signs.
help_group = @echo '$(1):'; for target in $(2); do \
	printf '  %-18s %s\n' $$target "$$(sed -n "s/^$$target:.*\#\# //p" Makefile)"; done; echo

help: ## List the targets
	$(call help_group,Start here,demo test-core test lint ci)
	$(call help_group,More tests,test-cluster chart-test test-page test-api quantities)
	$(call help_group,Long tests,test-nodes full-size compat traffic faults soak fuzz)
	$(call help_group,Benchmarks,scoreboard safety-net bench memory-bench prometheus-bench simulate-bench bench-nodes)
	$(call help_group,Generated files,reference chart-files chart-readme replica-table screenshot fuzz-corpus docs)
	$(call help_group,Release,release-check dist audit test-install package image test-image record-release)
	$(call help_group,Tools,controlplane chart-tools stores node-images clean help)
	@echo 'Variables, as in `make demo ARGS=--once`:'
	@printf '  %-18s %s\n' ARGS 'arguments of `zonewise demo` or `simulate`; `make demo ARGS=--help` lists them' \
		CARGO_TARGET_DIR 'where cargo builds (target)' \
		FUZZ_SECONDS 'CPU seconds for each fuzz target (60)' \
		FUZZ_TARGETS 'fuzz targets to run (all)' \
		CASES 'share of the random cases that tests try (0.1; 1 in ci)'

# Each fails with the command that installs what is missing. Tools that are built already need no Go.
.PHONY: need-rust need-go need-rust-and-go
need-rust: ; @.ci/require rust
need-go: ; @.ci/require go
need-rust-and-go: ; @.ci/require rust go

demo: need-rust ## Run the demo, without a cluster (ARGS=--once exits when done)
	@cargo run -- demo $(ARGS)

test: need-rust ## Run the tests that need no control plane
	@mkdir -p $(TARGET)
	@status=0; $(run_steps) $(TEST_STEPS) 2>&1 | tee $(TARGET)/test.log || status=$$?; tests/count $(TARGET)/test.log; exit $$status

# Cargo ignores this variable when it decides what to rebuild, so make and plain cargo share their builds.
test-core test-build test-library: export RUSTC_WRAPPER ?= $(abspath tests/rustc-wrapper)

test-core: need-rust ## Test only the rules (crates/core), without building the server's dependencies
	$(call step,the core (CASES=$(CASES)))
	@CASES=$(CASES) cargo test -p zonewise-core --no-fail-fast

.PHONY: scoreboard
scoreboard: need-rust ## Score the load loop by traffic in zone and harm (SCENES="burst hot" selects by name; TRACE=1)
	@cargo test --workspace --test core -- --ignored --nocapture --exact load::scoreboard::print

.PHONY: safety-net
safety-net: need-rust ## Count the rewrites and patches of the safety net for 5,000 made-up Services, and in a day
	@cargo test --workspace --test core -- --ignored --nocapture --exact load::safety_net::population::print

# One build for all steps keeps every core busy.
test-build: need-rust
	$(call step,building the tests)
	@cargo test --workspace --no-run $(LIBRARY_TESTS) --test process

test-library: need-rust
	$(call step,the library (CASES=$(CASES)))
	@CASES=$(CASES) cargo test --workspace $(LIBRARY_TESTS) --no-fail-fast

test-docs: need-rust
	$(call step,examples in the documentation)
	@cargo test --workspace --doc

# Without Prometheus, `make test` skips the tests that need it, and `make ci` fails.
NEED_PROMETHEUS := tests/fetch-prometheus $(CACHE)/prometheus prometheus promtool
prometheus-tools:
	@$(NEED_PROMETHEUS)

# The tests try each program in this folder.
stores: $(STORES) ## Build Prometheus 3 and VictoriaMetrics, for the tests of queries
	@rm -rf $(CACHE)/stores && mkdir -p $(CACHE)/stores
	@$(foreach store,$(STORES),ln -s $(patsubst $(CACHE)/%,../%,$(store)) $(CACHE)/stores;)

# These tests open more than the 256 files that macOS allows by default.
test-process: need-rust
	$(call step,the binary against scripted servers)
	@$(NEED_PROMETHEUS) || true
	@ulimit -Sn 4096 || true; cargo test --workspace --test process --no-fail-fast -- --test-threads 12

# These tests take minutes, so the first `make test` in a checkout leaves them out, even if helm is installed.
test-chart: need-rust
	$(call step,the chart)
	@if [ -x $(HELM) ]; then \
		ZONEWISE_HELM=$(abspath $(HELM)) cargo test --workspace --test chart --no-fail-fast; \
		else echo 'SKIPPED: the chart (run `make chart-tools` first)'; fi

# tests/count repeats these in the last line of `make test`. `make ci` runs the first three in other steps.
test-others:
	$(call step,suites with a target of their own)
ifndef IN_CI
	@printf 'SKIPPED: %s\n' 'the control plane (`make test-cluster`)' 'the status page (`make test-page`)' \
		'the Go programs (`make test-peers quantities`)'
endif
	@printf 'SKIPPED: %s\n' 'the public API (`make test-api`)' 'real nodes (`make test-nodes`)'

test-page: page-tools ## Test the status page in a browser (needs Node.js, Chromium and chromedriver)
	$(call step,the status page in Chromium)
	@$(PAGE_NODE) --test --test-reporter spec tests/page/page.test.js

screenshot: page-tools ## Write docs/dashboard.png and docs/three-zones.svg
	@$(PAGE_NODE) tests/page/pictures.js

# `cargo build` selects other features than the tests do, and would compile dependencies again.
page-tools: need-rust $(PAGE_MODULES)
	@command -v chromedriver >/dev/null || { echo 'Install Chromium and its driver; on Debian: apt-get install chromium chromium-driver'; exit 1; }
	@cargo test --quiet --workspace --no-run --test process

$(PAGE_MODULES): tests/page/package-lock.json
	@command -v npm >/dev/null || { echo 'Install Node.js 20.11 or newer, with npm'; exit 1; }
	@cd tests/page && npm ci

test-cluster: need-rust prometheus-tools $(CONTROLPLANE) $(HELM) ## Test zonewise on a real control plane (builds it first)
	$(call step,on the control plane (CASES=$(CASES)))
	@CASES=$(CASES) $(CLUSTER_ENV) cargo test --workspace --test cluster --no-fail-fast -- $(TEST_THREADS)

# Many steps leave a core idle, which builds the control plane meanwhile. If that fails, the step that needs it shows why.
ci: need-rust-and-go ## Run all checks that a change must pass
	@nice -n 19 $(MAKE) $(CONTROLPLANE) >/dev/null 2>&1 & trap 'kill $$! 2>/dev/null || true' EXIT; \
		IN_CI=1 $(run_steps) $(CI_STEPS)

test-peers: need-go
	$(call step,the Go peer that benchmarks compare with)
	@cd benches/peers && $(call fast_go,test) ./...

test-ignored: need-rust $(CHART_TOOLS)
	$(call step,the chart with helm 3 and promtool and helm-docs; inputs at the limit of their size)
	@$(CHART_ENV) cargo test --workspace --test chart --test process --no-fail-fast -- --ignored

test-cluster-ci: need-rust $(CONTROLPLANE) $(CHART_TOOLS)
	$(call step,on the control plane (CASES=$(CASES)))
	@CASES=$(CASES) $(CLUSTER_ENV) cargo test --workspace --test cluster -- --include-ignored --skip long:: --skip traffic:: $(TEST_THREADS)

.PHONY: release-check
release-check: need-rust-and-go ## Run the slow checks that a release must pass, besides those of ci (Linux, as root)
	@$(run_steps) $(RELEASE_STEPS)

test-alerts: need-rust $(HELM) $(PROMTOOL_3)
	$(call step,the alerts and the dashboard on Prometheus 3)
	@$(CHART_ENV) ZONEWISE_PROMTOOL=$(abspath $(PROMTOOL_3)) cargo test --workspace --test chart -- --ignored alerts:: dashboard::

.PHONY: dist
dist: need-rust ## Build target/dist/zonewise as it ships in the image and the downloads
	$(call step,the release build)
	@cargo build --profile dist

test-panic: dist
	$(call step,the release build survives a panic)
	@ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test process -- --exact $(PANIC_TEST) | tee $(TARGET)/panic-test.log
	@grep -q '1 passed' $(TARGET)/panic-test.log

test-traffic: need-rust traffic-tools $(CONTROLPLANE)
	$(call step,real connections through kube-proxy)
	@$(CLUSTER_ENV) cargo test --workspace --test cluster -- --ignored --skip long:: traffic::

test-load-loop: dist $(CONTROLPLANE)
	$(call step,the load loop for 240 windows)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored long::load_loop:: $(TEST_THREADS)

test-opt-in: dist $(CONTROLPLANE)
	$(call step,600 Services opt in and delay no other)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored long::opt_in::

full-size: need-rust $(CONTROLPLANE) ## Run five scenarios of test-cluster at full size: rotations for 3 minutes, 300 nodes, rollouts, 1,000 Services
	$(call step,at full size)
	@mkdir -p $(TARGET)
	@$(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 cargo test --workspace --test cluster -- --test-threads 1 --exact $(FULL_SIZE) | tee $(TARGET)/full-size.log
	@grep -q '$(words $(FULL_SIZE)) passed' $(TARGET)/full-size.log

.PHONY: soak
soak: dist $(CONTROLPLANE) ## Check two replicas for leaks and drift under churn (Linux; SOAK_MINUTES=60)
	$(call step,the soak)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --include-ignored --nocapture long::soak::

controlplane: $(CONTROLPLANE) ## Build the test control plane and print how to start it
	@printf '%s\n' 'Start it with this; it prints a line of JSON with its kubeconfig, and Ctrl-C ends it:' '  $(CONTROLPLANE) up'

# The path has a hash of the sources, so their times do not matter. Two builds may run at once, so each writes a file of its own.
$(CONTROLPLANE):
	@.ci/require go
	$(call step,building the control plane of Kubernetes $(KUBERNETES): about 8 minutes the first time)
	@mkdir -p $(dir $@)
	@set -m; $(call fast_go,build -C tests/controlplane) -ldflags '$(CONTROLPLANE_LDFLAGS)' -o $(abspath $@).$$$$ . & $(wait_for_job); \
		mv $@.$$$$ $@

.PHONY: faults fault-tools
fault-tools: prometheus-tools
	@.ci/need faketime:faketime

faults: dist fault-tools $(CONTROLPLANE) ## Run the fault table of docs/performance.md (Linux; FAULTS="api_ disk_full" selects by name)
	$(call step,the faults)
	@ulimit -Sn hard; $(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored --nocapture long::faults::

.PHONY: compat
compat: need-rust $(CONTROLPLANE) $(HELM) $(foreach it,$(VERSIONS),$(call components_of,$(it))) ## Test on Kubernetes 1.33, 1.35 and 1.37 (or VERSIONS=v1.35.12)
	@$(CLUSTER_ENV) tests/compat.sh $(TARGET) $(foreach it,$(VERSIONS),$(it)=$(abspath $(call components_of,$(it))))

$(VERSIONED):
	@.ci/require go
	$(call step,building Kubernetes $*: about 5 minutes the first time)
	@mkdir -p $(@D)
	@tests/controlplane/versioned/write-modfile $* >$(@D)/go.mod
	@set -m; cd tests/controlplane && $(call fast_go,build) -mod=mod -modfile $(abspath $(@D))/go.mod \
		-ldflags '$(call version_ldflags,$*)' -o $(abspath $@).new ./versioned & $(wait_for_job)
	@mv $@.new $@

chart-tools: $(CHART_TOOLS) ## Fetch or build the tools for the chart tests: helm 4 and 3, helm-docs, promtool, CRDs

.PHONY: chart-test
chart-test: need-rust $(CONTROLPLANE) $(CHART_TOOLS) ## Test only the chart, with helm 4 and 3 and on the control plane
	$(call step,the chart)
	@$(CHART_ENV) cargo test --workspace --test chart -- --include-ignored
	@$(CLUSTER_ENV) cargo test --workspace --test cluster chart:: -- --include-ignored $(TEST_THREADS)

.PHONY: chart-files
chart-files: need-rust ## Write the chart's fallback-values.yaml from its values.yaml, and its flags.yaml from the program
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test chart generated::

chart-readme: $(HELM_DOCS) ## Write the chart's README.md from its values.yaml
	@$(HELM_DOCS) --chart-search-root charts --sort-values-order file --log-level warning

$(HELM):
	@$(call fetch_or_build,kubernetes-helm,helm.sh/helm/v4/cmd/helm)

$(HELM_3):
	@$(call fetch_or_build,kubernetes-helm,helm.sh/helm/v3/cmd/helm)

$(HELM_DOCS):
	@$(call fetch_or_build,helm-docs,github.com/norwoodj/helm-docs/cmd/helm-docs)

$(ACTIONLINT):
	@$(call fetch_or_build,actionlint,github.com/rhysd/actionlint/cmd/actionlint)

# remove_all_sd omits cloud service discovery, which is most of the code.
build_prometheus = $(call go_install,github.com/prometheus/prometheus/cmd/$(@F)@$(PROMETHEUS_MODULE),-tags remove_all_sd)

$(PROMTOOL):
	@tests/fetch-prometheus $(@D) promtool || $(build_prometheus)

$(PROMETHEUS_3) $(PROMTOOL_3):
	@$(build_prometheus)

$(VICTORIA_METRICS): export CGO_ENABLED := 0
$(VICTORIA_METRICS):
	@$(call go_install,github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics@$(notdir $(@D)))

$(CHART_CRDS): ; $(call step,fetching the CRDs of the Prometheus operator and of cert-manager)
	@.ci/require go
	@mkdir -p $@.new
	@dir=$$(go mod download -json $(PROMETHEUS_OPERATOR) | sed -n 's/.*"Dir": "\(.*\)",$$/\1/p'); \
		cp $$dir/example/prometheus-operator-crd/monitoring.coreos.com_{servicemonitors,prometheusrules}.yaml $@.new
	@dir=$$(go mod download -json $(CERT_MANAGER) | sed -n 's/.*"Dir": "\(.*\)",$$/\1/p'); \
		cp $$dir/deploy/crds/cert-manager.io_{certificates,issuers}.yaml $@.new
	@rm -rf $@ && mv $@.new $@

quantities: need-go ## Check the CPU vectors against apimachinery's parser
	$(call step,CPU quantities by apimachinery)
	@cd tests/quantities && $(call fast_go,run) . | cmp - ../../crates/core/tests/vectors/quantities.jsonl && echo '5,000 expected values are as committed'

.PHONY: fuzz fuzz-corpus
fuzz-build: need-rust
	$(call step,building the fuzz targets)
	@$(FUZZ) build

fuzz: need-rust ## Fuzz each kind of input for FUZZ_SECONDS of CPU time (needs a C++ compiler)
	@$(FUZZ) campaign $(FUZZ_TARGETS)

fuzz-corpus: need-rust ## Write fuzz/corpus: the fewest inputs that cover what `make fuzz` reached
	@$(FUZZ) minimize $(FUZZ_TARGETS)

format-check: need-rust-and-go
	$(call step,format)
	@cargo fmt --check
	@unformatted=$$(gofmt -l $(GO_MODULES)); test -z "$$unformatted" || { echo "not formatted: $$unformatted"; exit 1; }

lint: need-rust-and-go ## Fail on code that is not formatted, and on warnings
	@$(run_steps) $(LINT_STEPS)

lint-scripts: $(ACTIONLINT)
	$(call step,lint: the workflows and shell scripts)
	@$(ACTIONLINT)
	@.ci/need shellcheck:shellcheck
	@shellcheck $(SHELL_SCRIPTS)

lint-image: need-rust
	$(call step,lint: the sources of the image)
	@.ci/image-sources

lint-page: $(PAGE_MODULES)
	$(call step,lint: JavaScript)
	@tests/page/node_modules/.bin/eslint --config tests/page/eslint.config.js --max-warnings 0 crates/server/src/page tests/page
	@tests/page/node_modules/.bin/tsc --project tests/page

# Each crate is checked alone, because a workspace build hides a feature that only another crate turns on.
lint-rust: need-rust
	$(call step,lint: Rust)
	@for crate in $(CRATES); do cargo clippy --package $$crate --all-targets -- -D warnings; done

lint-layers: need-rust
	$(call step,lint: dependencies between modules and on other crates)
	@cargo test --quiet --workspace --test core layers
	@packages=$$(cargo tree -p zonewise-core --prefix none); ! grep -E '^(tokio|kube|k8s-openapi|hyper|axum|rustls|clap) ' <<<"$$packages" || \
		{ echo 'zonewise-core must not depend on these crates'; exit 1; }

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

# Optimizing these tools would take longer than it saves. cargo-semver-checks optimizes its dependencies even in a debug build.
$(CARGO_DENY) $(CARGO_AUDIT) $(SEMVER_CHECKS): ; $(call step,building $(@F): 1 to 5 minutes the first time)
	@CARGO_PROFILE_DEV_DEBUG=false cargo install --locked --debug --no-default-features \
		--config 'profile.dev.package."*".opt-level=0' --root $(@D:/bin=) $(@F)@$(notdir $(@D:/bin=))

docs: need-rust ## Build the documentation of the code
	$(call step,docs)
	@RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps

bench: need-rust-and-go $(CONTROLPLANE) ## Compare speed with a Go peer and a handler that only reads (Linux, needs wrk)
	@.ci/need wrk:wrk
	@ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) benches/run.sh

.PHONY: traffic traffic-tools
traffic-tools:
	@[ "$${ZONEWISE_NO_TRAFFIC:-}" = 1 ] || .ci/need ip:iproute2 iptables:iptables nft:nftables || \
		{ echo 'ZONEWISE_NO_TRAFFIC=1 skips the traffic test.' >&2; exit 1; }

traffic: need-rust traffic-tools $(CONTROLPLANE) ## Count real connections through kube-proxy, with and without zonewise (Linux, as root)
	$(call step,real connections: about 16 minutes of CPU time)
	@rm -rf $(TARGET)/traffic
	@$(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 cargo test --workspace --test cluster -- --ignored --nocapture long::traffic::
	@cat $(TARGET)/traffic/{nftables,iptables}-{at-rest,wrong-hints,changes,isolation}.md | tee $(TARGET)/traffic/results.md
	@printf '\nThe tables and charts are in %s\n' $(TARGET)/traffic

# Where a run on real nodes keeps its programs, logs and results. Two runs side by side need a folder each.
bench-nodes: NODES_OUTPUT ?= $(TARGET)/bench-nodes
test-nodes node-images: NODES_OUTPUT ?= $(TARGET)/test-nodes
NODES_FOLDER = $(abspath $(NODES_OUTPUT))
PREPARE_NODES = tests/nodes/prepare $(NODES_FOLDER) $(HELM) $(or $(NODES_BINARY),$(DIST)) $(NODES_ARCHIVE)
NODES_ENV = PATH="$(NODES_FOLDER)/bin:$$PATH" NODES_TOOLS=$(abspath $(CACHE))/nodes NODES_CONTROLPLANE=$(abspath $(CONTROLPLANE))
WITH_NODES = tests/nodes/cluster/with-nodes $(NODES_FOLDER)
# The program and the chart of the latest release.
RELEASED_BUILD := $(CACHE)/released/$(RELEASED)
BENCH_NODES_FLAGS = $(if $(PARTS),-parts '$(PARTS)') $(if $(HARM_DEMANDS),-harm-demands '$(HARM_DEMANDS)') \
	$(if $(DEMANDS),-demands '$(DEMANDS)') $(if $(SERVICES),-services '$(SERVICES)') \
	$(if $(MINUTES),-minutes '$(MINUTES)') $(if $(WINDOW_SECONDS),-window '$(WINDOW_SECONDS)s') $(ARGS)

.PHONY: node-tools nodes-binary bench-nodes-flags bench-nodes node-images test-nodes
node-tools:
	@tests/nodes/cluster/check-machine
	@.ci/need ip:iproute2 nft:nftables openssl:openssl
	@tests/nodes/cluster/fetch $(CACHE)/nodes

nodes-binary: $(if $(NODES_BINARY),,dist)
	@'$(abspath $(or $(NODES_BINARY),$(DIST)))' --version

bench-nodes-flags: need-go
	@go run -C tests/nodes ./bench -check $(BENCH_NODES_FLAGS)

bench-nodes: need-go node-tools bench-nodes-flags nodes-binary $(CONTROLPLANE) $(HELM) ## Compare routers with real clients on three real nodes (Linux, as root; 70 minutes, or PARTS=harm)
	$(call step,the benchmark on real nodes)
	@$(PREPARE_NODES)
	@$(NODES_ENV) $(WITH_NODES) bench -output $(NODES_FOLDER) $(BENCH_NODES_FLAGS)

$(RELEASED_BUILD)/zonewise:
	$(call step,building the latest release: about 10 minutes the first time)
	@tests/nodes/build-release $(RELEASED) $(@D)

node-images: nodes-binary $(HELM) $(RELEASED_BUILD)/zonewise ## Write the images of test-nodes, for a cluster of your own
	@$(PREPARE_NODES)
	@tests/nodes/cluster/image $(NODES_FOLDER)/images/released.tar registry.example.com/zonewise:released $(RELEASED_BUILD)/zonewise

test-nodes: need-go $(if $(NODES_KUBECONFIG),,node-tools $(CONTROLPLANE)) node-images ## Test the chart and the image on three real nodes (Linux, as root; or NODES_KUBECONFIG)
	$(call step,on real nodes)
	@go test -C tests/nodes ./bench ./workload
	@$(NODES_ENV) NODES_RELEASED_CHART=$(abspath $(RELEASED_BUILD))/chart \
		$(if $(NODES_KUBECONFIG),NODES_KUBECONFIG='$(abspath $(NODES_KUBECONFIG))',$(WITH_NODES)) \
		go test -C tests/nodes -v -count 1 -timeout 40m -run '/$(TESTS)'
	@$(if $(NODES_KUBECONFIG)$(TESTS),,$(NODES_ENV) tests/nodes/test-cleanup $(NODES_FOLDER))

simulate-bench: need-rust-and-go ## Compare hints on random traces with Kubernetes' own (ARGS of `zonewise simulate`, `callers`, `demand` or `day`)
	@benches/simulate.sh $(ARGS)

.PHONY: reference
reference: need-rust ## Write docs/reference.md from the flags, annotations and metrics (Linux)
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test process docs::reference

replica-table: need-rust-and-go ## Write the table of docs/how-it-works.md: hints by number of pods, with Kubernetes' own
	@cd benches/peers && go run . replicas >../../crates/core/tests/vectors/replicas.jsonl
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test core replica_table

.PHONY: prometheus-bench
prometheus-bench: need-rust prometheus-tools ## Time `explain` for 10,000 Services, with and without Prometheus
	@PATH="$(abspath $(CACHE))/prometheus:$$PATH" benches/prometheus.sh

memory-bench: need-rust-and-go $(CONTROLPLANE) ## Compare a replica's memory on a large cluster with controller-runtime's caches (Linux)
	@ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) benches/memory.sh

.PHONY: package
# test-install compiles the crates, so cargo need not verify them.
package: need-rust $(HELM) ## Write the crates and the chart archive to target/package
	$(call step,the crates and the chart archive)
	@rm -f $(TARGET)/package/*.{crate,tgz}
	@cargo package --quiet --workspace --locked --allow-dirty --no-verify
	@$(HELM) package charts/zonewise --destination $(TARGET)/package >/dev/null
	@ls $(TARGET)/package/*.{crate,tgz}

test-install: package ## Install from the crates and from a git URL, outside the checkout, and run the demo
	$(call step,installing from the crates and from git)
	@ZONEWISE_HELM=$(abspath $(HELM)) tests/install.sh $(TARGET)

.PHONY: record-release
test-api: need-rust $(SEMVER_CHECKS) ## Compare the public API of zonewise-core with that of the latest release (needs Rust 1.93)
	$(call step,the public API of zonewise-core)
	@tests/released/api $(abspath $(SEMVER_CHECKS)) $(RELEASED) $(TARGET)/released

record-release: need-rust $(CONTROLPLANE) ## Record what this version offers in tests/released/RELEASE (RELEASE=0.2.0)
	@$(CLUSTER_ENV) tests/released/record '$(RELEASE)'

image: ## Build the container image with docker, podman or buildah (.ci/image lists its variables)
	@.ci/image

test-image: ## Build the image, run its demo, and save it as target/image.tar (Linux; as root without docker)
	$(call step,the image)
	@.ci/test-image $(TARGET)/image.tar

clean: need-rust ## Remove build output and cached tools
	@cargo clean
	@rm -rf $(CACHE) tests/page/node_modules
