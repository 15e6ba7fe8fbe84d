# Writes the generated files.

.PHONY: reference
reference: need-rust ## Write docs/reference.md from the flags, annotations and metrics (Linux)
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test process docs::reference

.PHONY: golden-reports
golden-reports: need-rust ## Write tests/process/golden: what explain, recommend and strip print for the examples
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test process golden::

.PHONY: chart-files
chart-files: need-rust ## Write the chart's fallback-values.yaml from its values.yaml, and its flags.yaml from the program
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test chart generated::

.PHONY: chart-readme
chart-readme: $(HELM_DOCS) ## Write the chart's README.md from its values.yaml
	@$(HELM_DOCS) --chart-search-root charts --sort-values-order file --log-level warning

.PHONY: replica-table
replica-table: need-rust-and-go ## Write the table of docs/how-it-works.md: hints by number of pods, with Kubernetes' own
	@cd benches/peers && go run . replicas >../../crates/core/tests/vectors/replicas.jsonl
	@GOLDEN_WRITE=1 cargo test --quiet --workspace --test core replica_table

.PHONY: screenshot
screenshot: page-tools ## Write docs/dashboard.png and docs/three-zones.svg
	@$(PAGE_NODE) tests/page/pictures.js

.PHONY: fuzz-corpus
fuzz-corpus: need-rust ## Write fuzz/corpus: the fewest inputs that cover what `make fuzz` reached
	@$(FUZZ) minimize $(FUZZ_TARGETS)

.PHONY: docs
docs: need-rust ## Build the documentation of the code
	$(call step,docs)
	@RUSTDOCFLAGS='-D warnings' cargo doc $(LINT_FOLDER) --workspace --no-deps
