// Command bench lets real clients call real servers behind each router, side by side. It has two parts: harm
// measures latency and timeouts under a CPU limit, and balance counts each pod's requests.
// `make bench-nodes` runs it. README.md lists the files that it writes.
package main

import (
	"errors"
	"flag"
	"log"
	"os"

	"zonewise.dev/nodes/kube"
)

const namespace = "bench"

func main() {
	log.SetFlags(0)
	o, err := parseOptions(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		os.Exit(2)
	}
	if err == nil && !o.onlyCheck {
		err = run(o)
	}
	if err != nil {
		log.Fatal("bench: ", err)
	}
}

func run(o options) error {
	if err := kube.UseNamedCluster(); err != nil {
		return err
	}
	if len(o.harm.services) == 0 {
		return runBalance(o)
	}
	if err := runHarm(o); err != nil {
		return err
	}
	if len(o.services) == 0 {
		return nil
	}
	if err := uninstall(); err != nil {
		return err
	}
	return runBalance(o)
}
