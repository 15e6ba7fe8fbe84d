package main

import (
	"fmt"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// runBalance counts each pod's requests in each minute. Its pods have no CPU limit.
func runBalance(o options) error {
	files, err := newFiles(o.output, "raw", "minutes.jsonl", "minutes.txt", "services.txt", "summary.md", "nodes.svg")
	if err != nil {
		return err
	}
	addresses, err := deployBalance(o)
	if err != nil {
		return err
	}
	if _, err := steerClients(o, addresses, o.demands[0]); err != nil {
		return err
	}
	start := time.Now()
	cpu := sampleCPU(files)
	defer cpu.ticker.Stop()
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

// deployBalance installs zonewise, starts the servers and the clients, and returns the address of each Service.
func deployBalance(o options) (map[string]string, error) {
	if err := install(o.chart, o.window); err != nil {
		return nil, err
	}
	var manifests strings.Builder
	for _, service := range o.services {
		manifests.WriteString(service.manifests(o))
	}
	slices, err := deploy(o.services, manifests.String())
	if err != nil {
		return nil, err
	}
	if err := startIdling(o, slices); err != nil {
		return nil, err
	}
	return serviceAddresses()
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
