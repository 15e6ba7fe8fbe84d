# What the other files share.

# Where cargo builds.
TARGET := $(abspath $(or $(CARGO_TARGET_DIR),target))
DIST := $(TARGET)/dist/zonewise
# zonewise-core and the crates behind it.
RULE_CRATES := $(addprefix --package zonewise-,core files hints load report)
# The commit of the latest release.
RELEASED := 9737f830bc551a49edd8e9537602984fbeeb2838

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

# Each step is a target. All steps run, and the last lines name those that failed.
run_steps = MAKE='$(MAKE)' CASES=$(CASES) .ci/steps

# Each fails with the command that installs what is missing. Tools that are built already need no Go.
.PHONY: need-rust need-go need-rust-and-go
need-rust: ; @.ci/require rust
need-go: ; @.ci/require go
need-rust-and-go: ; @.ci/require rust go
