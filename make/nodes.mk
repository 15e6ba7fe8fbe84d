# Tests and benchmarks on real nodes. See tests/nodes/README.md.

# Where a run on real nodes keeps its programs, logs and results. Two runs side by side need a folder each.
bench-nodes: NODES_OUTPUT ?= $(TARGET)/bench-nodes
test-nodes node-images: NODES_OUTPUT ?= $(TARGET)/test-nodes
NODES_FOLDER = $(abspath $(NODES_OUTPUT))
PREPARE_NODES = tests/nodes/prepare $(NODES_FOLDER) $(HELM) $(or $(NODES_BINARY),$(DIST)) $(NODES_ARCHIVE)
NODES_ENV = PATH="$(NODES_FOLDER)/bin:$$PATH" NODES_TOOLS=$(abspath $(CACHE))/nodes NODES_CONTROLPLANE=$(abspath $(CONTROLPLANE))
WITH_NODES = tests/nodes/cluster/with-nodes $(NODES_FOLDER)
# The program and the chart of the latest release.
RELEASED_BUILD := $(CACHE)/released/$(RELEASED)
# Real applications. Their modules are in no list of `make ci`, which would download them.
application = $(CACHE)/$(1)/$(shell cat tests/nodes/$(1)/go.* | $(SHA256) | cut -c1-12)/$(1)
HOTROD := $(call application,hotrod)
PODINFO := $(call application,podinfo)
BENCH_NODES_FLAGS = $(if $(PARTS),-parts '$(PARTS)') $(if $(HARM_DEMANDS),-harm-demands '$(HARM_DEMANDS)') \
	$(if $(DEMANDS),-demands '$(DEMANDS)') $(if $(SERVICES),-services '$(SERVICES)') \
	$(if $(MINUTES),-minutes '$(MINUTES)') $(if $(WINDOW_SECONDS),-window '$(WINDOW_SECONDS)s') $(ARGS)

.PHONY: test-nodes
test-nodes: need-go $(if $(NODES_KUBECONFIG),,node-tools $(CONTROLPLANE)) node-images ## Test the chart and the image on three real nodes (Linux, as root; or NODES_KUBECONFIG)
	$(call step,on real nodes)
	@go test -C tests/nodes ./bench ./workload
	@$(NODES_ENV) NODES_RELEASED_CHART=$(abspath $(RELEASED_BUILD))/chart \
		$(if $(NODES_KUBECONFIG),NODES_KUBECONFIG='$(abspath $(NODES_KUBECONFIG))',$(WITH_NODES)) \
		go test -C tests/nodes -v -count 1 -timeout 4h -run '/($(TESTS))'
	@$(if $(NODES_KUBECONFIG)$(TESTS),,$(NODES_ENV) tests/nodes/test-cleanup $(NODES_FOLDER))

.PHONY: bench-nodes
bench-nodes: need-go node-tools bench-nodes-flags nodes-binary $(CONTROLPLANE) $(HELM) ## Compare routers with real clients on three real nodes (Linux, as root; 130 minutes, or PARTS=harm)
	$(call step,the benchmark on real nodes)
	@$(PREPARE_NODES)
	@$(NODES_ENV) $(WITH_NODES) bench -output $(NODES_FOLDER) $(BENCH_NODES_FLAGS)

.PHONY: bench-nodes-flags
bench-nodes-flags: need-go
	@go run -C tests/nodes ./bench -check $(BENCH_NODES_FLAGS)

.PHONY: node-tools
node-tools:
	@tests/nodes/cluster/check-machine
	@.ci/need ip:iproute2 nft:nftables openssl:openssl
	@tests/nodes/cluster/fetch $(CACHE)/nodes

.PHONY: nodes-binary
nodes-binary: $(if $(NODES_BINARY),,dist)
	@'$(abspath $(or $(NODES_BINARY),$(DIST)))' --version

.PHONY: node-images
node-images: nodes-binary $(HELM) $(HOTROD) $(PODINFO) $(GUNICORN) $(RELEASED_BUILD)/zonewise ## Write the images of test-nodes, for a cluster of your own
	@$(PREPARE_NODES)
	@tests/nodes/cluster/image $(NODES_FOLDER)/images/hotrod.tar registry.example.com/hotrod:1 $(HOTROD)
	@tests/nodes/cluster/image $(NODES_FOLDER)/images/podinfo.tar registry.example.com/podinfo:1 $(PODINFO)
	@tests/nodes/gunicorn-image $(NODES_FOLDER) $(GUNICORN)
	@tests/nodes/cluster/image $(NODES_FOLDER)/images/released.tar registry.example.com/zonewise:released $(RELEASED_BUILD)/zonewise

$(HOTROD) $(PODINFO): | need-go
	$(call step,building $(@F))
	@CGO_ENABLED=0 $(call fast_go,build -C tests/nodes/$(@F)) -ldflags '-s -w' -o $(abspath $@) tool

$(RELEASED_BUILD)/zonewise:
	$(call step,building the latest release: about 10 minutes the first time)
	@tests/nodes/build-release $(RELEASED) $(@D)
