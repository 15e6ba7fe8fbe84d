package main

import (
	"log"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// moment is one period of one Service. Shares are fractions, and an unknown figure is nil.
type moment struct {
	// Time is when the slices and the samples were read: at the end of the period, unless the machine was too busy.
	Time    time.Time `json:"time"`
	Service string    `json:"service"`
	// Second is the end of the period, from the start of the run.
	Second int     `json:"second"`
	Load   float64 `json:"load"`
	Demand demand  `json:"demand"`

	// These figures are about the requests that were due in the period.
	Requests          int      `json:"requests"`
	Slow              int      `json:"slow"`
	Timeouts          int      `json:"timeouts"`
	Errors            int      `json:"errors"`
	IsHarmful         bool     `json:"harmful"`
	P99Milliseconds   *int     `json:"p99Milliseconds"`
	InZone            *float64 `json:"inZone"`
	DelayMilliseconds int64    `json:"clientDelayMilliseconds"`

	Hints string `json:"hints"`
	// Annotations has those of zonewise, by the name of the slice.
	Annotations map[string]map[string]string `json:"annotations"`
	// Pods is in the order of zones and names.
	Pods []sampledPod `json:"pods"`

	tally tally
	// request is the CPU request of each pod, in millicores.
	request int
}

type sampledPod struct {
	Name string `json:"name"`
	pod
	IsReady bool     `json:"ready"`
	Serves  []string `json:"serves"`
	// SampleEnd and SampleWindow say which time the millicores cover.
	SampleEnd    time.Time `json:"sampleEnd,omitzero"`
	SampleWindow string    `json:"sampleWindow,omitzero"`
}

// reading is what the cluster says about all Services at the end of a period.
type reading struct {
	time    time.Time
	slices  []kube.Slice
	samples map[string]podMetrics
	// results has an entry for the client of each zone that is not dark.
	results map[string]control.Results
}

// read waits until the requests of a period have ended in the given zones.
func read(proxy *kube.Proxy, period int, liveZones []string) (reading, error) {
	r := reading{time: time.Now().UTC().Truncate(time.Millisecond), results: map[string]control.Results{}}
	var err error
	if r.slices, err = readSlices(proxy); err != nil {
		return r, err
	}
	// No result depends on the samples, so the run goes on without them.
	if r.samples, err = readSamples(proxy); err != nil {
		log.Print(err)
	}
	for _, zone := range liveZones {
		var results control.Results
		if err := proxy.Call(namespace, "client-"+zone, control.ResultsPath, period, &results); err != nil {
			return r, err
		}
		r.results[zone] = results
	}
	return r, nil
}

func readSlices(proxy *kube.Proxy) ([]kube.Slice, error) {
	var slices kube.List[kube.Slice]
	err := proxy.Get("/apis/discovery.k8s.io/v1/namespaces/"+namespace+"/endpointslices", &slices)
	return slices.Items, err
}

// readSamples returns the newest sample of each pod.
func readSamples(proxy *kube.Proxy) (map[string]podMetrics, error) {
	var pods kube.List[podMetrics]
	err := proxy.Get(podMetricsPath, &pods)
	samples := map[string]podMetrics{}
	for _, pod := range pods.Items {
		samples[pod.Metadata.Name] = pod
	}
	return samples, err
}

// moment picks one Service from the reading. It adds its pods to zoneOf, and the caller adds what its scene says.
func (r reading) moment(service string, zoneOf map[string]string) moment {
	ready := kube.Ready(r.slices, service)
	m := moment{Time: r.time, Service: service, Hints: kube.Hints(ready), Annotations: r.annotations(service)}
	for _, endpoint := range kube.Endpoints(r.slices, service) {
		zoneOf[endpoint.TargetRef.Name] = endpoint.Zone
		m.Pods = append(m.Pods, r.pod(service, endpoint))
	}
	for zone, results := range r.results {
		m.tally.add(tallyOf(results[service], zone, zoneOf))
		m.DelayMilliseconds = max(m.DelayMilliseconds, results[service].Delay.Milliseconds())
	}
	m.Requests = m.tally.requests()
	m.Slow = m.tally.slow()
	m.Timeouts = m.tally.timeouts
	m.Errors = m.tally.errors
	m.IsHarmful = m.tally.isHarmful()
	m.P99Milliseconds = m.tally.p99()
	m.InZone = m.tally.inZone()
	return m
}

func (r reading) annotations(service string) map[string]map[string]string {
	bySlice := map[string]map[string]string{}
	for _, slice := range r.slices {
		if slice.Service() != service {
			continue
		}
		own := map[string]string{}
		for key, value := range slice.Metadata.Annotations {
			if strings.HasPrefix(key, "zonewise.dev/") {
				own[key] = value
			}
		}
		bySlice[slice.Metadata.Name] = own
	}
	return bySlice
}

func (r reading) pod(service string, endpoint kube.Endpoint) sampledPod {
	p := sampledPod{Name: endpoint.TargetRef.Name, pod: *newPod(endpoint.Zone), IsReady: endpoint.Conditions.Ready}
	for _, zone := range endpoint.Hints.ForZones {
		p.Serves = append(p.Serves, zone.Name)
	}
	for zone, results := range r.results {
		p.Requests[zone] = results[service].Answers[p.Name]
	}
	sample := r.samples[p.Name]
	// The pods of the benchmark have one container.
	for _, container := range sample.Containers {
		used, err := millicores(container.Usage.CPU)
		if err != nil {
			log.Print(err)
			continue
		}
		p.Millicores = &used
		p.SampleEnd = sample.Timestamp
		p.SampleWindow = sample.Window
	}
	return p
}

// fullest is the highest sample, as a share of the CPU request.
func (m moment) fullest() *float64 {
	var fullest *float64
	for _, p := range m.Pods {
		fullest = higher(fullest, m.used(p))
	}
	return fullest
}

// used is a pod's sample, as a share of its CPU request.
func (m moment) used(p sampledPod) *float64 {
	if p.Millicores == nil {
		return nil
	}
	return new(*p.Millicores / float64(m.request))
}
