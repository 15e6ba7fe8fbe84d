# Benchmarks and models. docs/performance.md has their results.

.PHONY: scoreboard
scoreboard: need-rust ## Score the load loop by traffic in zone and harm (SCENES="burst hot" selects by name; TRACE=1)
	@cargo test --workspace --test core -- --ignored --nocapture --exact load::scoreboard::print

.PHONY: sweep
sweep: need-rust ## Hold the safety net, or Overlap with WAY=opt-in, to its promises in 1,200 small Services (PLAYS, FIRST_SEED, CASE; TRACE=1)
	@cargo test --workspace --test core -- --ignored --nocapture --exact load::scoreboard::sweep::print

.PHONY: safety-net
safety-net: need-rust ## Count the rewrites and patches of the safety net for 5,000 made-up Services, and in a day
	@cargo test --workspace --test core -- --ignored --nocapture --exact load::safety_net::population::print

.PHONY: bench
bench: need-rust-and-go $(CONTROLPLANE) ## Compare speed with a Go peer and a handler that only reads (Linux, needs wrk)
	@.ci/need wrk:wrk
	@ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) benches/run.sh

.PHONY: memory-bench
memory-bench: need-rust-and-go $(CONTROLPLANE) ## Compare a replica's memory on a large cluster with controller-runtime's caches (Linux)
	@ZONEWISE_CONTROLPLANE=$(abspath $(CONTROLPLANE)) benches/memory.sh

.PHONY: prometheus-bench
prometheus-bench: need-rust prometheus-tools ## Time `explain` for 10,000 Services, with and without Prometheus
	@PATH="$(abspath $(CACHE))/prometheus:$$PATH" benches/prometheus.sh

.PHONY: simulate-bench
simulate-bench: need-rust-and-go ## Compare hints on random traces with Kubernetes' own (ARGS of `zonewise simulate`, `callers`, `demand` or `day`)
	@benches/simulate.sh $(ARGS)
