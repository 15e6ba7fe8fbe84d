# `make help`. A target with a description needs a place in one of its groups.

# Prints the heading $(1), and the targets $(2) with the text after their two number signs.
help_group = @echo '$(1):'; for target in $(2); do \
	printf '  %-18s %s\n' $$target "$$(sed -n "s/^$$target:.*\#\# //p" $(MAKEFILE_LIST))"; done; echo

.PHONY: help
help: ## List the targets
	$(call help_group,Start here,demo test-core test lint ci)
	$(call help_group,More tests,test-cluster chart-test test-page test-arm64 lint-platforms quantities)
	$(call help_group,Long tests,test-nodes full-size compat traffic faults soak fuzz)
	$(call help_group,Benchmarks,scoreboard sweep safety-net bench memory-bench prometheus-bench simulate-bench bench-nodes)
	$(call help_group,Generated files,reference golden-reports chart-files chart-readme replica-table screenshot fuzz-corpus docs)
	$(call help_group,Release,release-check dist audit test-install package image test-image record-release)
	$(call help_group,Tools,controlplane chart-tools stores node-images clean help)
	@echo 'Variables, as in `make demo ARGS=--once`:'
	@printf '  %-18s %s\n' ARGS 'arguments of `zonewise demo` or `simulate`; `make demo ARGS=--help` lists them' \
		CARGO_TARGET_DIR 'where cargo builds (target)' \
		FUZZ_SECONDS 'CPU seconds for each fuzz target (60)' \
		FUZZ_TARGETS 'fuzz targets to run (all)' \
		CASES 'share of the random cases that tests try (0.1; 1 in ci)'
