# Builds, checks and records a release.

# With the stores, the process tests try each query on all of them.
RELEASE_STEPS := lint-crates lint-platforms test-arm64 test-image prometheus-tools stores test-process test-alerts fuzz-build test-panic test-install test-traffic test-sweep test-load-loop test-opt-in
PANIC_TEST := serve::answers::a_panic_in_a_decision_affects_only_its_request

.PHONY: release-check
release-check: need-rust-and-go ## Run the slow checks that a release must pass, besides those of ci (Linux, as root)
	@$(run_steps) $(RELEASE_STEPS)

.PHONY: dist
dist: need-rust ## Build target/dist/zonewise as it ships in the image and the downloads
	$(call step,the release build)
	@cargo build --profile dist

.PHONY: image
image: ## Build the container image with docker, podman or buildah (.ci/image lists its variables)
	@.ci/image

# test-install compiles the crates, so cargo need not verify them.
.PHONY: package
package: need-rust $(HELM) ## Write the crates and the chart archive to target/package
	$(call step,the crates and the chart archive)
	@rm -f $(TARGET)/package/*.{crate,tgz}
	@cargo package --quiet --workspace --locked --allow-dirty --no-verify
	@$(HELM) package charts/zonewise --destination $(TARGET)/package >/dev/null
	@ls $(TARGET)/package/*.{crate,tgz}

.PHONY: record-release
record-release: need-rust $(CONTROLPLANE) $(HELM) ## Record this version's interface and stored data in tests/released (RELEASE=0.4.0)
	@$(CLUSTER_ENV) tests/released/record '$(RELEASE)'

.PHONY: test-image
test-image: $(CRANE) $(CROSS_RUST) ## Build the image, run its demo, and save it as target/image.tar (Linux, needs micromamba; as root without docker)
	$(call step,the image)
	@.ci/test-image $(TARGET)/image.tar $(CRANE) $(CROSS_RUST) $(CROSS_FLAGS)

.PHONY: test-alerts
test-alerts: need-rust $(HELM) $(PROMTOOL_3)
	$(call step,the alerts and the dashboard on Prometheus 3)
	@$(CHART_ENV) ZONEWISE_PROMTOOL=$(abspath $(PROMTOOL_3)) cargo test --workspace --test chart -- --ignored alerts:: dashboard::

.PHONY: fuzz-build
fuzz-build: need-rust
	$(call step,building the fuzz targets)
	@$(FUZZ) build

.PHONY: test-panic
test-panic: dist
	$(call step,the release build survives a panic)
	@ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test process -- --exact $(PANIC_TEST) | tee $(TARGET)/panic-test.log
	@grep -q '1 passed' $(TARGET)/panic-test.log

.PHONY: test-install
test-install: package ## Install from the crates and from a git URL, outside the checkout, and run the demo
	$(call step,installing from the crates and from git)
	@ZONEWISE_HELM=$(abspath $(HELM)) tests/install.sh $(TARGET)

.PHONY: test-traffic
test-traffic: need-rust traffic-tools $(CONTROLPLANE)
	$(call step,real connections through kube-proxy)
	@$(CLUSTER_ENV) cargo test --workspace --test cluster -- --ignored --skip long:: traffic::

.PHONY: test-load-loop
test-load-loop: dist $(CONTROLPLANE)
	$(call step,the load loop for 240 windows)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored long::load_loop:: $(TEST_THREADS)

.PHONY: test-opt-in
test-opt-in: dist $(CONTROLPLANE)
	$(call step,600 Services opt in and delay no other)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored long::opt_in::

.PHONY: test-sweep
test-sweep: need-rust
	$(call step,the promises of the safety net and of Overlap in thousands of plays)
	@cargo test --workspace --test core -- --ignored load::scoreboard::sweep::thousands
