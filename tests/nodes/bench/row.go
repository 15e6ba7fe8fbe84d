package main

import (
	"slices"
	"time"

	"zonewise.dev/nodes/workload/control"
)

// row is one minute of one Service. Shares and overloads are fractions, and an unknown figure is nil.
type row struct {
	Time    time.Time `json:"time"`
	Service string    `json:"service"`
	// Minute counts from the start of the run, and PhaseMinute from the start of the phase. All three count from 1.
	Minute      int `json:"minute"`
	Phase       int `json:"phase"`
	PhaseMinute int `json:"phaseMinute"`

	// InZone and Busiest come from the requests that the clients counted.
	InZone  *float64 `json:"inZone"`
	Busiest *float64 `json:"busiest"`
	Errors  int      `json:"errors"`
	// BusiestByCPU comes from all samples that metrics-server gave in this minute.
	BusiestByCPU *float64 `json:"busiestByCPU"`

	// Reported, Demand and Note are what zonewise says at the end of the minute.
	Reported *float64           `json:"reported"`
	Demand   map[string]float64 `json:"demand"`
	Note     string             `json:"note"`
	// Weights and Hints are what the slices hold at the end of the minute.
	Weights string `json:"weights"`
	Hints   string `json:"hints"`

	Pods map[string]*pod `json:"pods"`
}

type pod struct {
	Zone string `json:"zone"`
	// Requests has the answers that the client of each zone got from this pod.
	Requests   map[string]int `json:"requests"`
	Millicores *float64       `json:"millicores"`
}

// count adds the requests of each zone's client, and computes the figures that follow from them. Pods must already hold
// the ready pods, because one that answered nothing still lowers the average.
func (r *row) count(counts map[string]control.Counts, zoneOf map[string]string) {
	for zone, ofZone := range counts {
		r.Errors += ofZone[r.Service].Errors
		for name, answers := range ofZone[r.Service].Answers {
			if r.Pods[name] == nil {
				r.Pods[name] = newPod(zoneOf[name])
			}
			r.Pods[name].Requests[zone] = answers
		}
	}
	var loads []float64
	var inZone, total float64
	for _, pod := range r.Pods {
		load := 0.0
		for _, answers := range pod.Requests {
			load += float64(answers)
		}
		loads = append(loads, load)
		total += load
		inZone += float64(pod.Requests[pod.Zone])
	}
	if total > 0 {
		r.InZone = new(inZone / total)
	}
	r.Busiest = overload(loads)
}

// weigh adds the millicores of the pods that have a sample.
func (r *row) weigh(millicores map[string]float64) {
	var loads []float64
	for name, pod := range r.Pods {
		if used, hasSample := millicores[name]; hasSample {
			pod.Millicores = &used
			loads = append(loads, used)
		}
	}
	r.BusiestByCPU = overload(loads)
}

func newPod(zone string) *pod {
	return &pod{Zone: zone, Requests: map[string]int{}}
}

// overload is how far the highest load is above the mean.
func overload(loads []float64) *float64 {
	average := mean(loads)
	if average == nil || *average == 0 {
		return nil
	}
	return new(slices.Max(loads) / *average - 1)
}

func mean(values []float64) *float64 {
	if len(values) == 0 {
		return nil
	}
	sum := 0.0
	for _, value := range values {
		sum += value
	}
	return new(sum / float64(len(values)))
}
