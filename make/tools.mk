# Fetches or builds the tools that tests and checks need.

# Built tools are kept here, keyed by version and sources.
CACHE := .cache
SHA256 := $(shell command -v sha256sum || echo shasum -a 256)

KUBERNETES := v1.38.0
CONTROLPLANE_SOURCES := $(wildcard tests/controlplane/*.go) tests/controlplane/go.mod tests/controlplane/go.sum
# Without these flags the API server reports v0.0.0, which fails the chart's kubeVersion.
version_ldflags = -s -w $(foreach it,gitVersion=$(1) gitMajor=1 gitMinor=$(word 2,$(subst ., ,$(1))),-X k8s.io/component-base/version.$(it))
CONTROLPLANE_LDFLAGS := $(call version_ldflags,$(KUBERNETES))
CONTROLPLANE_KEY := $(KUBERNETES)-$(shell (cat $(CONTROLPLANE_SOURCES); echo '$(CONTROLPLANE_LDFLAGS)') | $(SHA256) | cut -c1-12)
CONTROLPLANE := $(CACHE)/controlplane/$(CONTROLPLANE_KEY)/controlplane
VERSIONED := $(CACHE)/versioned/%-$(shell cat tests/controlplane/versioned/* | $(SHA256) | cut -c1-12)/versioned
# The program with the API server, controllers and scheduler of version $(1).
components_of = $(if $(filter $(KUBERNETES),$(1)),$(CONTROLPLANE),$(subst %,$(1),$(VERSIONED)))

ACTIONLINT := $(CACHE)/actionlint/v1.7.12/actionlint
CARGO_DENY := $(CACHE)/cargo-deny/0.22.3/bin/cargo-deny
CARGO_AUDIT := $(CACHE)/cargo-audit/0.23.0/bin/cargo-audit
CRANE := $(CACHE)/crane/v0.21.6/crane
PAGE_MODULES := tests/page/node_modules/.package-lock.json

# Rust for the other platforms of a release. It is the newest that conda-forge has for all of them, so its commands ignore `rust-version`.
CROSS_RUST := $(CACHE)/cross-rust/1.94.0
ARM64 := aarch64-unknown-linux-gnu
MACOS := aarch64-apple-darwin
WINDOWS := x86_64-pc-windows-msvc

# Tools of the chart. Helm 4.2 can wait without end for the deletion of a hook, so 4.3 is worth a build where no package has it.
HELM := $(CACHE)/helm/v4.3.3/helm
HELM_3 := $(CACHE)/helm/v3.19.0/helm
HELM_DOCS := $(CACHE)/helm-docs/v1.14.2/helm-docs
# The control plane's kubectl has Kustomize 5.8, which treats the objects of a chart differently.
KUSTOMIZE := $(CACHE)/kustomize/v5.7.1/kustomize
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
CHART_TOOLS := $(HELM) $(HELM_3) $(HELM_DOCS) $(KUSTOMIZE) $(PROMTOOL) $(CHART_CRDS)
CHART_ENV := ZONEWISE_HELM=$(abspath $(HELM)) ZONEWISE_HELM_3=$(abspath $(HELM_3)) ZONEWISE_HELM_DOCS=$(abspath $(HELM_DOCS)) \
	ZONEWISE_KUSTOMIZE=$(abspath $(KUSTOMIZE)) ZONEWISE_CRDS=$(abspath $(CHART_CRDS))
CLUSTER_ENV := ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) $(CHART_ENV)

# Waits for the last background job, and prints progress every 20 s. Ctrl-C ends the job.
wait_for_job = trap 'kill -- -$$! 2>/dev/null || true' EXIT; while kill -0 $$! 2>/dev/null; do sleep 1; (( SECONDS % 20 )) || echo "  still building, $$SECONDS s"; done; wait $$!
# Builds the target from the Go package $(1), with the flags $(2). An interrupted build leaves no file.
go_install = { .ci/require go; echo 'Building $(1): up to 3 minutes'; mkdir -p $(@D); set -m; \
	GOBIN=$(abspath $(@D)) $(call fast_go,install) -ldflags '-s -w' $(2) $(1) & $(wait_for_job); }
# Takes the target from the PATH or from the conda package $(1), or else builds the Go package $(2). Its folder names the version.
fetch_or_build = tests/fetch-tool $@ $(1) || $(call go_install,$(2)@$(notdir $(@D)))

.PHONY: controlplane
controlplane: $(CONTROLPLANE) ## Build the test control plane and print how to start it
	@printf '%s\n' 'Start it with this; it prints a line of JSON with its kubeconfig, and Ctrl-C ends it:' '  $(CONTROLPLANE) up'

# The path has a hash of the sources, so their times do not matter. Two builds may run at once, so each writes a file of its own.
$(CONTROLPLANE):
	@.ci/require go
	$(call step,building the control plane of Kubernetes $(KUBERNETES): about 8 minutes the first time)
	@mkdir -p $(dir $@)
	@set -m; $(call fast_go,build -C tests/controlplane) -ldflags '$(CONTROLPLANE_LDFLAGS)' -o $(abspath $@).$$$$ . & $(wait_for_job); \
		mv $@.$$$$ $@

$(VERSIONED):
	@.ci/require go
	$(call step,building Kubernetes $*: about 5 minutes the first time)
	@mkdir -p $(@D)
	@tests/controlplane/versioned/write-modfile $* >$(@D)/go.mod
	@set -m; cd tests/controlplane && $(call fast_go,build) -mod=mod -modfile $(abspath $(@D))/go.mod \
		-ldflags '$(call version_ldflags,$*)' -o $(abspath $@).new ./versioned & $(wait_for_job)
	@mv $@.new $@

.PHONY: chart-tools
chart-tools: $(CHART_TOOLS) ## Fetch or build the tools for the chart tests: helm 4 and 3, helm-docs, Kustomize, promtool, CRDs

$(HELM):
	@$(call fetch_or_build,kubernetes-helm,helm.sh/helm/v4/cmd/helm)

$(HELM_3):
	@$(call fetch_or_build,kubernetes-helm,helm.sh/helm/v3/cmd/helm)

$(HELM_DOCS):
	@$(call fetch_or_build,helm-docs,github.com/norwoodj/helm-docs/cmd/helm-docs)

$(KUSTOMIZE):
	@$(call fetch_or_build,kustomize,sigs.k8s.io/kustomize/kustomize/v5)

$(CHART_CRDS): ; $(call step,fetching the CRDs of the Prometheus operator and of cert-manager)
	@.ci/require go
	@mkdir -p $@.new
	@dir=$$(go mod download -json $(PROMETHEUS_OPERATOR) | sed -n 's/.*"Dir": "\(.*\)",$$/\1/p'); \
		cp $$dir/example/prometheus-operator-crd/monitoring.coreos.com_{servicemonitors,prometheusrules}.yaml $@.new
	@dir=$$(go mod download -json $(CERT_MANAGER) | sed -n 's/.*"Dir": "\(.*\)",$$/\1/p'); \
		cp $$dir/deploy/crds/cert-manager.io_{certificates,issuers}.yaml $@.new
	@rm -rf $@ && mv $@.new $@

$(ACTIONLINT):
	@$(call fetch_or_build,actionlint,github.com/rhysd/actionlint/cmd/actionlint)

$(CRANE):
	@$(call fetch_or_build,crane,github.com/google/go-containerregistry/cmd/crane)

$(CROSS_RUST):
	@.ci/require rust
	@tests/platforms/fetch-rust $@ $(ARM64) $(MACOS) $(WINDOWS)

# Without Prometheus, `make test` skips the tests that need it, and `make ci` fails.
NEED_PROMETHEUS := tests/fetch-prometheus $(CACHE)/prometheus prometheus promtool

.PHONY: prometheus-tools
prometheus-tools:
	@$(NEED_PROMETHEUS)

# The tests try each program in this folder.
.PHONY: stores
stores: $(STORES) ## Build Prometheus 3 and VictoriaMetrics, for the tests of queries
	@rm -rf $(CACHE)/stores && mkdir -p $(CACHE)/stores
	@$(foreach store,$(STORES),ln -s $(patsubst $(CACHE)/%,../%,$(store)) $(CACHE)/stores;)

# remove_all_sd omits cloud service discovery, which is most of the code.
build_prometheus = $(call go_install,github.com/prometheus/prometheus/cmd/$(@F)@$(PROMETHEUS_MODULE),-tags remove_all_sd)

$(PROMTOOL):
	@tests/fetch-prometheus $(@D) promtool || $(build_prometheus)

$(PROMETHEUS_3) $(PROMTOOL_3):
	@$(build_prometheus)

$(VICTORIA_METRICS): export CGO_ENABLED := 0
$(VICTORIA_METRICS):
	@$(call go_install,github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics@$(notdir $(@D)))

# Optimizing these tools would take longer than it saves.
$(CARGO_DENY) $(CARGO_AUDIT): ; $(call step,building $(@F): 1 to 5 minutes the first time)
	@CARGO_PROFILE_DEV_DEBUG=false cargo install --locked --debug --no-default-features \
		--root $(@D:/bin=) $(@F)@$(notdir $(@D:/bin=))

# `cargo build` selects other features than the tests do, and would compile dependencies again.
.PHONY: page-tools
page-tools: need-rust $(PAGE_MODULES)
	@command -v chromedriver >/dev/null || { echo 'Install Chromium and its driver; on Debian: apt-get install chromium chromium-driver'; exit 1; }
	@cargo test --quiet --workspace --no-run --test process

$(PAGE_MODULES): tests/page/package-lock.json
	@command -v npm >/dev/null || { echo 'Install Node.js 26 or newer, with npm'; exit 1; }
	@cd tests/page && npm ci

.PHONY: fault-tools
fault-tools: prometheus-tools
	@.ci/need faketime:faketime

.PHONY: traffic-tools
traffic-tools:
	@[ "$${ZONEWISE_NO_TRAFFIC:-}" = 1 ] || .ci/need ip:iproute2 iptables:iptables nft:nftables || \
		{ echo 'ZONEWISE_NO_TRAFFIC=1 skips the traffic test.' >&2; exit 1; }

.PHONY: clean
clean: need-rust ## Remove build output and cached tools
	@cargo clean
	@rm -rf $(CACHE) tests/page/node_modules
