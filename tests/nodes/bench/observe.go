package main

import (
	"encoding/json"
	"fmt"
	"log"
	"strings"
	"sync"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// observer reads what the cluster and zonewise say at the end of a minute, and keeps their raw answers.
type observer struct {
	options options
	files   files
	// zoneOf also knows the pods that the autoscaler has removed.
	zoneOf map[string]string
	// keeping is locked while keepTheRest runs.
	keeping sync.Mutex
}

// measured has the keys of docs/api.md that the rows repeat.
type measured struct {
	WorstOverload *float64
	Weights       map[string]float64
	Reason        string
	Hold          struct{ Reason string }
}

func (o *observer) observe(minute int, counts map[string]control.Counts, millicores map[string]float64) ([]row, error) {
	now := time.Now().UTC().Truncate(time.Second)
	raw := fmt.Sprintf("raw/%02d-", minute)
	var slices kube.List[kube.Slice]
	text := o.files.keep(raw+"slices.json", "kubectl", "-n", namespace, "get", "endpointslices", "-o", "json")
	if err := json.Unmarshal([]byte(text), &slices); err != nil {
		return nil, fmt.Errorf("the slices: %w", err)
	}
	reports := o.explain(raw)
	// On a busy machine, these commands can outlast a short window. They must not delay the next minute.
	if o.keeping.TryLock() {
		go func() {
			defer o.keeping.Unlock()
			o.files.keepTheRest(raw)
		}()
	} else {
		log.Printf("%s* lacks some files, because those of the minute before are still being read", raw)
	}

	var rows []row
	for _, service := range o.options.services {
		ready := kube.Ready(slices.Items, service.name)
		r := row{
			Time:        now,
			Service:     service.name,
			Minute:      minute,
			Phase:       (minute-1)/o.options.minutes + 1,
			PhaseMinute: (minute-1)%o.options.minutes + 1,
			Hints:       kube.Hints(ready),
			Pods:        map[string]*pod{},
		}
		for _, endpoint := range ready {
			o.zoneOf[endpoint.TargetRef.Name] = endpoint.Zone
			r.Pods[endpoint.TargetRef.Name] = newPod(endpoint.Zone)
		}
		for _, slice := range slices.Items {
			if slice.Service() == service.name {
				r.Weights = slice.Weights()
			}
		}
		r.count(counts, o.zoneOf)
		// The CPU of shared pods says nothing about one Service.
		if !service.isKubernetes {
			report := reports[service.name]
			r.weigh(millicores)
			r.Reported = report.WorstOverload
			r.Demand = report.Weights
			r.Note = strings.TrimSpace(report.Hold.Reason + " " + report.Reason)
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// finish waits for the files of the last minute.
func (o *observer) finish() {
	o.keeping.Lock()
}

func (o *observer) explain(raw string) map[string]measured {
	var report struct {
		Services []struct {
			Name     string
			Measured measured
		}
	}
	text := o.files.keepExplain(raw)
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		log.Print("the output of explain: ", err)
	}
	byService := map[string]measured{}
	for _, service := range report.Services {
		byService[service.Name] = service.Measured
	}
	return byService
}
