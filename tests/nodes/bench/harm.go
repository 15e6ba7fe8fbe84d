package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// harmRun is the part harm. It measures latency and timeouts of pods that have a real CPU limit.
type harmRun struct {
	harmOptions
	chart string
	files files
	proxy *kube.Proxy
	// timeline has the moments of each Service so far.
	timeline map[string][]moment
	// Slow commands run in the background, one after the other, so that they delay no reading.
	background sync.WaitGroup
	turn       sync.Mutex
	restartErr error
}

func runHarm(o options) error {
	files, err := newFiles(filepath.Join(o.output, "harm"), "raw", "logs", "timeline", "timeline.jsonl", "summary.md", "harm.svg")
	if err != nil {
		return err
	}
	proxy, err := kube.StartProxy()
	if err != nil {
		return err
	}
	defer proxy.Stop()
	h := &harmRun{harmOptions: o.harm, chart: o.chart, files: files, proxy: proxy, timeline: map[string][]moment{}}
	if err := h.deploy(); err != nil {
		return err
	}
	start, err := h.startClients()
	if err != nil {
		return err
	}
	fmt.Print(progressHeader(h.services))
	for _, service := range h.services {
		files.append(timelineFile(service), timelineHeader)
	}
	period := 0
	for _, p := range h.phases {
		for index := range p.periods {
			// The commands start with the last period, so that they still see the phase.
			if index == p.periods-1 {
				h.keep(p.name + "-end")
			} else if index > 0 && index%endPeriods == 0 {
				h.keep(fmt.Sprintf("%s-%04d", p.name, index*periodSeconds))
			}
			time.Sleep(time.Until(start.Add(time.Duration(period+1) * control.Period)))
			if err := h.observe(p, index, period); err != nil {
				return err
			}
			period++
		}
		if p.stage == warmUp && h.warmUpWindow != defaultWindow {
			h.inBackground(h.restoreWindow)
		}
	}
	h.background.Wait()
	fmt.Printf("\n%s\nThe results are in %s\n", harmSummary(h.harmOptions, h.timeline), files)
	return h.restartErr
}

// deploy returns when metrics-server knows all servers. Until then, zonewise could not see the first phase.
func (h *harmRun) deploy() error {
	if err := install(h.chart, h.warmUpWindow); err != nil {
		return err
	}
	var services []service
	var manifests strings.Builder
	for _, s := range h.services {
		services = append(services, s.service)
		manifests.WriteString(s.manifests())
	}
	slices, err := deploy(services, manifests.String())
	if err != nil {
		return err
	}
	log.Print("Waiting for a sample of each pod")
	return kube.Eventually(3*time.Minute, func() error {
		samples, err := readSamples(h.proxy)
		if err != nil {
			return err
		}
		for _, s := range services {
			for _, endpoint := range kube.Ready(slices, s.name) {
				if _, hasSample := samples[endpoint.TargetRef.Name]; !hasSample {
					return fmt.Errorf("metrics-server has no sample of %s", endpoint.TargetRef.Name)
				}
			}
		}
		return nil
	})
}

// startClients hands over the whole run, so a slow control plane can't change the traffic. It returns the start.
func (h *harmRun) startClients() (time.Time, error) {
	addresses, err := serviceAddresses()
	if err != nil {
		return time.Time{}, err
	}
	start := time.Now().Add(3 * time.Second)
	for index, zone := range zones {
		schedule := control.Schedule{Start: start, Seed: rand.Uint64(), Streams: map[string]control.Stream{}}
		for _, s := range h.services {
			lifetime := time.Duration(s.lifetime) * defaultWindow
			schedule.Streams[s.name] = control.Stream{Address: addresses[s.name], Lifetime: lifetime, Rates: h.rates(s, index)}
		}
		if err := h.proxy.Call(namespace, "client-"+zone, control.SchedulePath, schedule, &struct{}{}); err != nil {
			return start, err
		}
	}
	return start, nil
}

// observe adds a period to all results. The index counts from the start of the phase, and the period from that of the run.
func (h *harmRun) observe(p phase, index, period int) error {
	var r reading
	err := kube.Eventually(time.Minute, func() (err error) {
		r, err = read(h.proxy, period)
		return err
	})
	if err != nil {
		return err
	}
	var added []moment
	for _, service := range h.services {
		m := r.moment(service.name)
		m.Phase = p.name
		m.PhaseSecond = (index + 1) * periodSeconds
		m.Load, _ = h.traffic(service, p, index)
		added = append(added, m)
		h.timeline[service.name] = append(h.timeline[service.name], m)
		h.files.appendJSON("timeline.jsonl", m)
		h.files.append(timelineFile(service), timelineLine(m))
	}
	fmt.Print(progressLine(added))
	h.files.write("summary.md", harmSummary(h.harmOptions, h.timeline))
	h.files.write("harm.svg", harmChart(h.harmOptions, h.timeline))
	return nil
}

func (h *harmRun) inBackground(work func()) {
	h.background.Go(func() {
		h.turn.Lock()
		defer h.turn.Unlock()
		work()
	})
}

// keep saves what zonewise says now.
func (h *harmRun) keep(name string) {
	raw := "raw/" + name + "-"
	h.inBackground(func() {
		h.files.keepExplain(raw)
		h.files.keepTheRest(raw)
	})
}

// restoreWindow ends the warm-up. The new replicas know only what the old ones have stored on the slices.
func (h *harmRun) restoreWindow() {
	h.files.keepReplicaLogs("logs/warm-up.log")
	h.restartErr = install(h.chart, defaultWindow)
}
