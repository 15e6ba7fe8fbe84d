# Tests that are too long for `make ci`.

FULL_SIZE := certificates::rotations_under_load certificates::files_swapped_under_load \
	controller::nodes_join_one_zone controller::a_rollout_is_left_alone \
	rewrites::auto_beside_the_key_shortens_a_restart
# The versions of Kubernetes that `make compat` tests.
VERSIONS := v1.33.13 v1.35.12 $(KUBERNETES)
FUZZ_SECONDS ?= 60
FUZZ := FUZZ_OUTPUT=$(TARGET)/fuzz FUZZ_SECONDS=$(FUZZ_SECONDS) fuzz/run

.PHONY: full-size
full-size: need-rust $(CONTROLPLANE) ## Run five scenarios of test-cluster at full size: rotations for 3 minutes, 300 nodes, rollouts, 1,000 Services
	$(call step,at full size)
	@mkdir -p $(TARGET)
	@$(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 cargo test --workspace --test cluster -- --test-threads 1 --exact $(FULL_SIZE) | tee $(TARGET)/full-size.log
	@grep -q '$(words $(FULL_SIZE)) passed' $(TARGET)/full-size.log

.PHONY: compat
compat: need-rust $(CONTROLPLANE) $(HELM) $(KUSTOMIZE) $(foreach it,$(VERSIONS),$(call components_of,$(it))) ## Test on Kubernetes 1.33, 1.35 and 1.38 (or VERSIONS=v1.35.12)
	@$(CLUSTER_ENV) tests/compat.sh $(TARGET) $(foreach it,$(VERSIONS),$(it)=$(abspath $(call components_of,$(it))))

.PHONY: traffic
traffic: need-rust traffic-tools $(CONTROLPLANE) ## Count real connections through kube-proxy, with and without zonewise (Linux, as root)
	$(call step,real connections: about 16 minutes of CPU time)
	@rm -rf $(TARGET)/traffic
	@$(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 cargo test --workspace --test cluster -- --ignored --nocapture long::traffic::
	@cat $(TARGET)/traffic/{nftables,iptables}-{at-rest,wrong-hints,changes,isolation}.md | tee $(TARGET)/traffic/results.md
	@printf '\nThe tables and charts are in %s\n' $(TARGET)/traffic

.PHONY: faults
faults: dist fault-tools $(CONTROLPLANE) ## Run the fault table of docs/performance.md (Linux; FAULTS="api_ disk_full" selects by name)
	$(call step,the faults)
	@ulimit -Sn hard; $(CLUSTER_ENV) ZONEWISE_FULL_SIZE=1 ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --ignored --nocapture long::faults::

.PHONY: soak
soak: dist $(CONTROLPLANE) ## Check two replicas for leaks and drift under churn (Linux; SOAK_MINUTES=60)
	$(call step,the soak)
	@$(CLUSTER_ENV) ZONEWISE_TEST_BINARY=$(DIST) \
		cargo test --workspace --test cluster -- --include-ignored --nocapture long::soak::

.PHONY: fuzz
fuzz: need-rust ## Fuzz each kind of input for FUZZ_SECONDS of CPU time (needs a C++ compiler)
	@$(FUZZ) campaign $(FUZZ_TARGETS)
