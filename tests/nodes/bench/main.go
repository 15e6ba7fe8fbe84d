// Command bench lets real clients call real servers behind each router, side by side. It has six parts: harm
// measures latency and timeouts under a CPU limit, balance counts each pod's requests, calm watches the
// safety net long after a loss, surge doubles the traffic of a quiet Service, kept rolls out servers
// whose clients keep their connections, and loss takes away a pod and a zone.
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
	var parts []func() error
	if len(o.harm.services) > 0 {
		parts = append(parts, func() error { return runScenes(o, o.harm) })
	}
	if len(o.services) > 0 {
		parts = append(parts, func() error { return runBalance(o) })
	}
	if len(o.calm.services) > 0 {
		parts = append(parts, func() error { return runScenes(o, o.calm) })
	}
	if len(o.surge.services) > 0 {
		parts = append(parts, func() error { return runScenes(o, o.surge) })
	}
	if len(o.kept.services) > 0 {
		parts = append(parts, func() error { return runScenes(o, o.kept) })
	}
	// This part comes last, because it ends a node for good.
	if len(o.loss.services) > 0 {
		parts = append(parts, func() error { return runScenes(o, o.loss) })
	}
	for index, runPart := range parts {
		if index > 0 {
			if err := uninstall(); err != nil {
				return err
			}
		}
		if err := runPart(); err != nil {
			return err
		}
	}
	return nil
}
