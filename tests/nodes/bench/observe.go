package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os/exec"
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
	text := o.keep(raw+"slices.json", "kubectl", "-n", namespace, "get", "endpointslices", "-o", "json")
	if err := json.Unmarshal([]byte(text), &slices); err != nil {
		return nil, fmt.Errorf("the slices: %w", err)
	}
	reports := o.explain(raw + "explain.json")
	// On a busy machine, these commands can outlast a short window. They must not delay the next minute.
	if o.keeping.TryLock() {
		go func() {
			defer o.keeping.Unlock()
			o.keepTheRest(raw)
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

// keep writes what a command prints to a file. A failure costs only that file, so the run goes on.
func (o *observer) keep(file string, command ...string) string {
	output, err := kube.Run(command...)
	// `check` also fails when it has a finding, and then prints it.
	if err != nil && output == "" {
		log.Print(err)
		return ""
	}
	o.files.write(file, output)
	return output
}

func (o *observer) explain(file string) map[string]measured {
	var report struct {
		Services []struct {
			Name     string
			Measured measured
		}
	}
	text := o.keep(file, "zonewise", "explain", "--live", "-n", namespace, "-o", "json")
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		log.Print("the output of explain: ", err)
	}
	byService := map[string]measured{}
	for _, service := range report.Services {
		byService[service.Name] = service.Measured
	}
	return byService
}

// keepTheRest keeps all other places in which zonewise could hide an overload or blame a zone.
func (o *observer) keepTheRest(raw string) {
	o.keep(raw+"explain.txt", "zonewise", "explain", "--live", "-n", namespace)
	o.keep(raw+"check.json", "zonewise", "check", "--namespace", "zonewise", "-o", "json")
	o.keep("raw/events.json", "kubectl", "get", "events", "-A", "--field-selector", "involvedObject.kind!=Pod", "-o", "json")
	o.keep("logs/zonewise.log", "kubectl", "-n", "zonewise", "logs", "-l", "app.kubernetes.io/name=zonewise", "--prefix", "--tail", "-1")
	o.keep("logs/clients.log", "kubectl", "-n", namespace, "logs", "-l", "role=client", "--prefix", "--tail", "-1")
	leader, err := kube.Leader()
	if err == nil {
		o.keep(raw+"metrics.txt", "kubectl", "get", "--raw", "/api/v1/namespaces/zonewise/pods/"+leader+":8080/proxy/metrics")
		err = o.keepSummary(raw+"summary.json", leader)
	}
	if err != nil {
		log.Print("the leader's summary: ", err)
	}
}

// keepSummary reads the status API, which listens only on the pod's loopback address.
func (o *observer) keepSummary(file, pod string) error {
	forward := exec.Command("kubectl", "-n", "zonewise", "port-forward", "--address", "127.0.0.1", pod, ":8081")
	lines, err := forward.StdoutPipe()
	if err != nil {
		return err
	}
	if err := forward.Start(); err != nil {
		return err
	}
	defer forward.Wait()
	defer forward.Process.Kill()
	var address string
	if _, err := fmt.Fscanf(bufio.NewReader(lines), "Forwarding from %s", &address); err != nil {
		return fmt.Errorf("no port-forward to %s: %w", pod, err)
	}
	client := http.Client{Timeout: 10 * time.Second}
	response, err := client.Get("http://" + address + "/api/v1/summary")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	o.files.write(file, string(body))
	return err
}
