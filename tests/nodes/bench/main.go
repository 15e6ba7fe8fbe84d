// Command bench lets real clients call real servers behind each router, side by side, and counts each pod's requests.
// `make bench-nodes` runs it. CONTRIBUTING.md lists the files that it writes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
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
	files, err := newFiles(o.output)
	if err != nil {
		return err
	}
	addresses, err := deploy(o)
	if err != nil {
		return err
	}
	if _, err := steerClients(o, addresses, o.demands[0]); err != nil {
		return err
	}
	start := time.Now()
	cpu := sampleCPU(files)
	observer := observer{options: o, files: files, zoneOf: map[string]string{}}
	fmt.Print(tableHeader(o))
	files.append("minutes.txt", tableHeader(o))

	var rows []row
	total := o.minutes * len(o.demands)
	for minute := 1; minute <= total; minute++ {
		time.Sleep(time.Until(start.Add(time.Duration(minute) * o.window)))
		// One call ends this minute and sets the demand of the next, so no minute mixes two phases.
		counts, err := steerClients(o, addresses, o.demands[min(minute, total-1)/o.minutes])
		if err != nil {
			return err
		}
		added, err := observer.observe(minute, counts, cpu.take())
		if err != nil {
			return err
		}
		rows = append(rows, added...)
		fmt.Print(tableLine(added))
		// The reports are complete after each minute, so a run can be read while it goes on, or be ended early.
		files.writeReports(o, rows, added)
	}
	observer.finish()
	fmt.Printf("\n%s\nThe results are in %s\n", summary(o, rows), o.output)
	return nil
}

// steerClients sets the clients' demand, and returns what the client of each zone has counted since the last call.
func steerClients(o options, addresses map[string]string, rates demand) (map[string]control.Counts, error) {
	counts := map[string]control.Counts{}
	for index, zone := range zones {
		targets := control.Targets{}
		for _, service := range o.services {
			target := control.Target{
				Address:           addresses[service.name],
				RequestsPerSecond: rates[index],
				Lifetime:          time.Duration(service.lifetime) * o.window,
			}
			if service.hasEvenClients {
				target.RequestsPerSecond = o.demands[0].total() / float64(len(zones))
			}
			targets[service.name] = target
		}
		ofZone, err := kube.Steer(namespace, zone, targets)
		if err != nil {
			return nil, err
		}
		counts[zone] = ofZone
	}
	return counts, nil
}
