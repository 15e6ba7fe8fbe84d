package main

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// harmRun is the part harm, calm, surge, kept or loss. It measures latency and timeouts of Deployments that have a real CPU limit.
type harmRun struct {
	harmOptions
	chart string
	files files
	proxy *kube.Proxy
	start time.Time
	// timeline has the moments of each Service so far.
	timeline map[string][]moment
	// zoneOf also knows the pods that have ended.
	zoneOf map[string]string
	// stopZonewise calls stopReplicas once for all scenes.
	stopZonewise func() error
	// darkenZone calls endLastNode once for all scenes.
	darkenZone func() (deadNode, error)
	// lastZoneIsRead is closed when the client of the last zone has given its last results.
	lastZoneIsRead chan struct{}

	// Actions and slow commands run in the background, so that they delay no reading.
	background sync.WaitGroup
	// keeping is locked while the commands of keep run.
	keeping sync.Mutex
	// lock guards what the actions have reported.
	lock     sync.Mutex
	notes    []string
	failures []error
	forecast *forecast
}

func runScenes(o options, selected harmOptions) error {
	files, err := newFiles(filepath.Join(o.output, selected.part.name), "raw", "rescue", "logs", "timeline", "timeline.jsonl", "summary.md", "harm.svg", "spot.svg")
	if err != nil {
		return err
	}
	proxy, err := kube.StartProxy()
	if err != nil {
		return err
	}
	defer proxy.Stop()
	h := &harmRun{harmOptions: selected, chart: o.chart, files: files, proxy: proxy, timeline: map[string][]moment{}, zoneOf: map[string]string{}}
	h.stopZonewise = sync.OnceValue(h.stopReplicas)
	h.darkenZone = sync.OnceValues(h.endLastNode)
	h.lastZoneIsRead = make(chan struct{})
	if err := h.deploy(); err != nil {
		return err
	}
	if err := endSpotCapacity(); err != nil {
		return err
	}
	if err := h.startClients(); err != nil {
		return err
	}
	fmt.Print(progressHeader(h.services))
	for _, s := range h.services {
		files.append(timelineFile(s), timelineHeader)
		h.timeline[s.name] = make([]moment, h.firstPeriod())
		for _, a := range s.actions {
			h.background.Go(func() { h.perform(s.name, a) })
		}
	}
	for period := h.firstPeriod(); period < h.periods(); period++ {
		if h.isDark(period) && !h.isDark(period-1) {
			close(h.lastZoneIsRead)
		}
		// The commands run once in a minute, and end before the outage begins.
		if period%endPeriods == endPeriods-3 && period < h.period(h.part.keepUntil) {
			h.keep(period)
		}
		h.sleepUntil(period + 1)
		if err := h.observe(period); err != nil {
			return err
		}
	}
	h.background.Wait()
	if h.isDark(h.periods()) {
		files.keepLeaderLog()
	}
	fmt.Printf("\n%s\nThe results are in %s\n", h.writeSummary(), files)
	return errors.Join(h.failures...)
}

func (h *harmRun) sleepUntil(period int) {
	time.Sleep(time.Until(h.start.Add(time.Duration(period) * control.Period)))
}

// timeUntil is the time that is left before a second of the scenes.
func (h *harmRun) timeUntil(second int) time.Duration {
	return time.Duration(h.period(second))*control.Period - time.Since(h.start)
}

// deploy starts the new Services when metrics-server knows all other servers, and returns as soon as they are ready.
func (h *harmRun) deploy() error {
	// Clients that move during a safe start do no harm, so only the new Services get one.
	if err := install(h.chart, defaultWindow, "--set", safetyNet, "--set", "safeStart=false"); err != nil {
		return err
	}
	old, manifests := h.objects(false)
	slices, err := deploy(old, h.part.manifests+manifests)
	if err != nil {
		return err
	}
	log.Print("Waiting for a sample of each pod")
	if err := kube.Eventually(3*time.Minute, func() error { return h.areSampled(old, slices) }); err != nil {
		return err
	}
	added, manifests := h.objects(true)
	if len(added) == 0 {
		return nil
	}
	if err := turnSafeStartOn(h.chart); err != nil {
		return err
	}
	log.Print("Starting the new Service")
	if err := kube.Apply(namespace, manifests); err != nil {
		return err
	}
	_, err = awaitRoutes(added)
	return err
}

// objects returns the Services that are new or those that are not, and their manifests.
func (h *harmRun) objects(isNew bool) ([]service, string) {
	var services []service
	var manifests strings.Builder
	for _, s := range h.services {
		if s.isNew == isNew {
			services = append(services, s.service)
			manifests.WriteString(s.manifests())
		}
	}
	return services, manifests.String()
}

func (h *harmRun) areSampled(services []service, slices []kube.Slice) error {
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
}

// startClients hands over the whole run, so a slow control plane can't change the traffic.
func (h *harmRun) startClients() error {
	addresses, err := serviceAddresses()
	if err != nil {
		return err
	}
	// The periods before the first have no traffic. They lie in the past, so a scene has the same seconds in every run.
	skipped := time.Duration(h.firstPeriod()) * control.Period
	h.start = time.Now().Add(3*time.Second - skipped)
	for index, zone := range zones {
		schedule := control.Schedule{Start: h.start, Seed: rand.Uint64(), Streams: map[string]control.Stream{}}
		for _, s := range h.services {
			schedule.Streams[s.name] = control.Stream{
				Address:    addresses[s.name],
				Lifetime:   time.Duration(s.lifetime) * defaultWindow,
				UsesGoHTTP: s.usesGoHTTP,
				Channels:   s.channelsIn(index),
				Rates:      h.rates(s, index),
			}
		}
		if err := h.proxy.Call(namespace, "client-"+zone, control.SchedulePath, schedule, &struct{}{}); err != nil {
			return err
		}
	}
	return nil
}

// perform waits for the time of an action. Its failure spoils only one row, so the run goes on.
func (h *harmRun) perform(service string, a action) {
	period := h.period(a.second)
	h.sleepUntil(period)
	result, err := a.do(h, service)

	h.lock.Lock()
	defer h.lock.Unlock()
	if err != nil {
		h.failures = append(h.failures, fmt.Errorf("the %s of %s: %w", a.name, service, err))
		cause, _, _ := strings.Cut(err.Error(), "\n")
		result = "**failed, so the row does not show its scene:** " + cause
		log.Print(err)
	}
	note := fmt.Sprintf("%s, %s from second %d to %.0f: %s", service, a.name, period*periodSeconds, time.Since(h.start).Seconds(), result)
	log.Print(note)
	h.notes = append(h.notes, note)
}

// observe adds a period to all results.
func (h *harmRun) observe(period int) error {
	var r reading
	err := kube.Eventually(time.Minute, func() (err error) {
		r, err = read(h.proxy, period, h.liveZones(period))
		return err
	})
	if err != nil {
		return err
	}
	var added []moment
	for _, s := range h.services {
		now := h.traffic(s, period)
		m := r.moment(s.name, h.zoneOf)
		m.Second = (period + 1) * periodSeconds
		m.Load = now.load
		m.Demand = now.demand
		m.request = s.request()
		added = append(added, m)
		h.timeline[s.name] = append(h.timeline[s.name], m)
		if m.Load > 0 {
			h.files.appendJSON("timeline.jsonl", m)
			h.files.append(timelineFile(s), timelineLine(m))
		}
	}
	fmt.Print(progressLine(added))
	h.writeSummary()
	for name, draw := range h.part.pictures {
		h.files.write(name, draw(h.harmOptions, h.timeline).svg())
	}
	return nil
}

func (h *harmRun) writeSummary() string {
	h.lock.Lock()
	defer h.lock.Unlock()
	text := harmSummary(h.harmOptions, h.timeline, slices.Sorted(slices.Values(h.notes)))
	if h.forecast != nil {
		text += h.forecast.table(h.harmOptions, h.timeline)
	}
	h.files.write("summary.md", text)
	return text
}

// keep saves what zonewise says at the start of a period.
func (h *harmRun) keep(period int) {
	raw := fmt.Sprintf("raw/%04d-", period*periodSeconds)
	if !h.keeping.TryLock() {
		log.Printf("%s* is missing, because the files of the minute before are still being read", raw)
		return
	}
	h.background.Go(func() {
		defer h.keeping.Unlock()
		h.files.keepExplain(raw)
		h.files.keepTheRest(raw)
	})
}
