package main

import (
	"math/big"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// The results of a replay, defined as in zonewise simulate (crates/simulator/README.md).
type (
	outcome struct {
		Traces     int                `json:"traces"`
		Heuristics []heuristicOutcome `json:"heuristics"`
	}
	heuristicOutcome struct {
		Heuristic string `json:"heuristic"`
		measures
	}
	measures struct {
		Events           int                      `json:"events"`
		HintChanges      int                      `json:"hintChanges"`
		MovedHints       int                      `json:"movedHints"`
		Flips            int                      `json:"flips"`
		HintedStates     int                      `json:"hintedStates"`
		Violations       int                      `json:"violations"`
		WorstOverload    float64                  `json:"worstOverload"`
		MeanOverload     float64                  `json:"meanOverload"`
		MeanInZoneShare  float64                  `json:"meanInZoneShare"`
		ControllerWrites int                      `json:"controllerWrites"`
		ByEvent          map[string]*kindMeasures `json:"byEvent"`

		inZone, overload sum
	}
	kindMeasures struct {
		Events      int `json:"events"`
		HintChanges int `json:"hintChanges"`
		MovedHints  int `json:"movedHints"`
		Flips       int `json:"flips"`
	}
)

func newMeasures() measures {
	return measures{ByEvent: map[string]*kindMeasures{}}
}

func (m *measures) add(event string, before, after *state, writes int) {
	kind, ok := m.ByEvent[event]
	if !ok {
		kind = &kindMeasures{}
		m.ByEvent[event] = kind
	}
	changes, moves := after.changesSince(before)
	flips := count(before.hinted != after.hinted)
	kind.Events++
	kind.HintChanges += changes
	kind.MovedHints += moves
	kind.Flips += flips
	m.Events++
	m.HintChanges += changes
	m.MovedHints += moves
	m.Flips += flips
	m.HintedStates += count(after.hinted)
	m.Violations += count(after.violation)
	m.ControllerWrites += writes
	if after.hasTraffic {
		m.MeanInZoneShare = m.inZone.meanWith(after.inZoneShare)
		m.WorstOverload = max(m.WorstOverload, after.worstOverload)
		m.MeanOverload = m.overload.meanWith(after.worstOverload)
	}
}

type sum struct {
	sum    float64
	values float64
}

func (s *sum) meanWith(value float64) float64 {
	s.sum += value
	s.values++
	return s.sum / s.values
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// state holds the stored hints after the controller has handled an event, and the resulting traffic.
type state struct {
	// hints of each pod, by its name.
	hints map[string][]string
	// hinted says whether every endpoint has a hint, so that kube-proxy follows them.
	hinted    bool
	violation bool
	// hasTraffic is false if there are no clients or no endpoints. The next two fields are then 0.
	hasTraffic    bool
	worstOverload float64
	inZoneShare   float64
}

// changesSince counts the surviving pods whose hints changed. A change is also a move if the pod has hints both before
// and after.
func (s *state) changesSince(before *state) (changes, moves int) {
	for pod, hints := range s.hints {
		if old, stays := before.hints[pod]; stays && !slices.Equal(old, hints) {
			changes++
			moves += count(len(old) > 0 && len(hints) > 0)
		}
	}
	return changes, moves
}

type hintedEndpoint struct {
	zone  string
	hints []string
}

func readEndpoint(endpoint discoveryv1.Endpoint) hintedEndpoint {
	seen := hintedEndpoint{zone: *endpoint.Zone}
	if endpoint.Hints != nil {
		for _, zone := range endpoint.Hints.ForZones {
			seen.hints = append(seen.hints, zone.Name)
		}
	}
	return seen
}

func (r *replay) observe() *state {
	s := &state{hints: map[string][]string{}}
	var endpoints []hintedEndpoint
	s.hinted = true
	for _, slice := range r.slices {
		for _, endpoint := range slice.Endpoints {
			seen := readEndpoint(endpoint)
			s.hinted = s.hinted && len(seen.hints) > 0
			s.hints[endpoint.TargetRef.Name] = seen.hints
			endpoints = append(endpoints, seen)
		}
	}
	s.hinted = s.hinted && len(endpoints) > 0
	s.violation = s.hinted && isBelowMinimum(r.milliCPUByZone(), endpoints)
	s.route(r.trafficByZone(), endpoints)
	return s
}

// trafficByZone counts the caller pods. Without any, traffic is proportional to CPU.
func (r *replay) trafficByZone() map[string]int64 {
	if len(r.callers) == 0 {
		return r.milliCPUByZone()
	}
	zones := map[string]int64{}
	for _, pod := range r.callers {
		zones[r.nodes[pod.Spec.NodeName].Labels[corev1.LabelTopologyZone]]++
	}
	return zones
}

// milliCPUByZone sums the CPU of ready nodes.
func (r *replay) milliCPUByZone() map[string]int64 {
	zones := map[string]int64{}
	for _, node := range r.nodes {
		if isReady(node) {
			zones[node.Labels[corev1.LabelTopologyZone]] += milliCPU(node)
		}
	}
	return zones
}

// route distributes each zone's traffic as kube-proxy does. It follows hints if every endpoint has one and at least one
// names the zone. Otherwise it uses all endpoints.
func (s *state) route(zones map[string]int64, endpoints []hintedEndpoint) {
	if len(zones) == 0 || len(endpoints) == 0 {
		return
	}
	s.hasTraffic = true
	load := make([]float64, len(endpoints))
	for zone, weight := range zones {
		targets := hintedFor(endpoints, zone)
		if !s.hinted || len(targets) == 0 {
			targets = all(endpoints)
		}
		share := float64(weight) / float64(totalOf(zones))
		local := 0
		for _, i := range targets {
			load[i] += share * float64(len(endpoints)) / float64(len(targets))
			local += count(endpoints[i].zone == zone)
		}
		s.inZoneShare += share * float64(local) / float64(len(targets))
	}
	s.worstOverload = slices.Max(load) - 1
}

func isBelowMinimum(zones map[string]int64, endpoints []hintedEndpoint) bool {
	for zone, cpu := range zones {
		if int64(len(hintedFor(endpoints, zone))) < minimum(cpu, totalOf(zones), int64(len(endpoints))) {
			return true
		}
	}
	return false
}

func totalOf(zones map[string]int64) (total int64) {
	for _, weight := range zones {
		total += weight
	}
	return total
}

func hintedFor(endpoints []hintedEndpoint, zone string) []int {
	var targets []int
	for i, endpoint := range endpoints {
		if slices.Contains(endpoint.hints, zone) {
			targets = append(targets, i)
		}
	}
	return targets
}

func all(endpoints []hintedEndpoint) []int {
	all := make([]int, len(endpoints))
	for i := range all {
		all[i] = i
	}
	return all
}

// minimum is the least number of endpoints for a zone, ceil(share * endpoints / 1.2), in exact arithmetic.
func minimum(cpu, total, endpoints int64) int64 {
	numerator := new(big.Int).Mul(big.NewInt(cpu*10), big.NewInt(endpoints))
	denominator := big.NewInt(total * 12)
	quotient, rest := new(big.Int).QuoRem(numerator, denominator, new(big.Int))
	if rest.Sign() > 0 {
		return quotient.Int64() + 1
	}
	return quotient.Int64()
}
