package main

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

const (
	harmPods = 6
	// limitMillicores is each pod's request and limit. With less, quiet pods would use under 5m, which zonewise takes for idle.
	limitMillicores = 25
	// requestCost fits into the 2.5 ms that the limit allows in one period of the kernel's scheduler.
	requestCost = time.Millisecond
	// A load is the CPU that the requests need, as a share of the limits of all pods.
	quietLoad = 0.22
	busyLoad  = 0.62
	// defaultWindow is the chart's.
	defaultWindow = time.Minute
)

// course is how the clients of a Service depart from the phases.
type course int

const (
	followsPhases course = iota
	// startsBusy is busy with even clients until the move, so zonewise has learned nothing by then.
	startsBusy
	// waitsForStep stays quiet with the first demand until the step, so a threshold that has risen is still high then.
	waitsForStep
	// startsQuiet is quiet with even clients until the step, so zonewise has learned nothing and reads it once in a window.
	startsQuiet
)

type harmService struct {
	service
	course course
}

// controlService spreads its requests evenly, so only the machine can cause harm to it.
const controlService = "no-hints"

// sameZoneService has only local hints, so its traffic leaves the zone only if a node ignores them.
const sameZoneService = "same-zone"

const withTarget = kube.Overlap + ", zonewise.dev/target-cpu-utilization: '80%'"

var harmServices = []harmService{
	{service{name: controlService, title: "no hints", pods: harmPods, isKubernetes: true}, followsPhases},
	{service{name: sameZoneService, title: "PreferSameZone", pods: harmPods, isKubernetes: true, distribution: "PreferSameZone"}, followsPhases},
	{service{name: "new", title: "zonewise, new connections", pods: harmPods, annotations: kube.Overlap}, followsPhases},
	{service{name: "pool-1m", title: "zonewise, pools of one minute", pods: harmPods, annotations: kube.Overlap, lifetime: 1}, followsPhases},
	{service{name: "starts-busy", title: "zonewise, busy with even clients until the move", pods: harmPods, annotations: kube.Overlap}, startsBusy},
	{service{name: "starts-quiet", title: "zonewise, quiet with even clients until the step", pods: harmPods, annotations: kube.Overlap}, startsQuiet},
	{service{name: "target", title: "zonewise, CPU target of 80 %", pods: harmPods, annotations: withTarget}, followsPhases},
	{service{name: "target-step", title: "zonewise, CPU target of 80 %, quiet until the step", pods: harmPods, annotations: withTarget}, waitsForStep},
}

func (s harmService) manifests() string {
	resources := fmt.Sprintf("{requests: {cpu: %[1]dm}, limits: {cpu: %[1]dm}}", limitMillicores)
	return kube.ServersWith(resources, s.name, s.pods, requestCost) + s.manifest(s.name)
}

// stage numbers the phases in their order.
type stage int

const (
	warmUp stage = iota
	quiet
	ramp
	busy
	move
	quietAgain
	step
)

type phase struct {
	stage   stage
	name    string
	periods int
	// The load changes evenly from firstLoad to lastLoad.
	firstLoad float64
	lastLoad  float64
	// demand gives only the zones' shares.
	demand demand
}

func (p phase) seconds() int {
	return p.periods * periodSeconds
}

type harmOptions struct {
	services []harmService
	// phases is indexed by stage. The warm-up can have no periods.
	phases       []phase
	warmUpWindow time.Duration
}

// harmFlags declares the flags of the part harm. The function that it returns reads them after they are parsed.
func harmFlags(flags *flag.FlagSet) func() (harmOptions, error) {
	shares := flags.String("harm-demands", "60:20:20 20:20:60 20:60:20", "harm: the zones' shares at first, from the move, and from the second quiet phase")
	lengths := flags.String("seconds", "60:300:30:600:90:150", "harm: the lengths of quiet, ramp, busy, move, quiet-again and step")
	scale := flags.Float64("scale", 1, "harm: a factor for those lengths; zonewise's window stays")
	warmUpLength := flags.Duration("warm-up", 0, "harm: quiet time before the first phase")
	warmUpWindow := flags.Duration("warm-up-window", defaultWindow, "harm: zonewise's window during the warm-up; another one restarts the replicas after it")
	return func() (harmOptions, error) {
		o := harmOptions{warmUpWindow: *warmUpWindow}
		demands, err := parseDemands(words(*shares))
		if err != nil {
			return o, err
		}
		seconds, err := parseNumbers(*lengths, 6, 1, 3600)
		if err != nil {
			return o, fmt.Errorf("the seconds %w", err)
		}
		switch {
		case len(demands) != 3:
			return o, errors.New("the part harm needs three demands, such as '60:20:20 20:20:60 20:60:20'")
		case !(*scale > 0 && *scale <= 10):
			return o, errors.New("the scale must be above 0, and at most 10")
		case *warmUpLength < 0 || *warmUpLength > 2*time.Hour:
			return o, errors.New("the warm-up must be from 0 to 2h")
		case *warmUpLength == 0 && *warmUpWindow != defaultWindow:
			return o, errors.New("-warm-up-window needs -warm-up")
		}
		periods := func(seconds float64) int { return int(math.Ceil(seconds / control.Period.Seconds())) }
		scaled := func(index int) int { return periods(seconds[index] * *scale) }
		o.phases = []phase{
			{warmUp, "warm-up", periods(warmUpLength.Seconds()), quietLoad, quietLoad, demands[0]},
			{quiet, "quiet", scaled(0), quietLoad, quietLoad, demands[0]},
			{ramp, "ramp", scaled(1), quietLoad, busyLoad, demands[0]},
			{busy, "busy", scaled(2), busyLoad, busyLoad, demands[0]},
			{move, "move", scaled(3), busyLoad, busyLoad, demands[1]},
			{quietAgain, "quiet-again", scaled(4), quietLoad, quietLoad, demands[2]},
			{step, "step", scaled(5), busyLoad, busyLoad, demands[2]},
		}
		return o, checkWindow(o.warmUpWindow)
	}
}

// traffic returns the load and the demand of a Service in one period of a phase.
func (o harmOptions) traffic(s harmService, p phase, period int) (float64, demand) {
	switch {
	case s.course == startsBusy && p.stage < move:
		return busyLoad, demand{1, 1, 1}
	case s.course == startsQuiet && p.stage < step:
		return quietLoad, demand{1, 1, 1}
	case s.course == waitsForStep && p.stage < step:
		return quietLoad, o.phases[quiet].demand
	case s.course == waitsForStep:
		return busyLoad, o.phases[quiet].demand
	}
	progress := (float64(period) + 0.5) / float64(p.periods)
	return p.firstLoad + (p.lastLoad-p.firstLoad)*progress, p.demand
}

// rates returns the requests a second from one zone to a Service, for each period of the run.
func (o harmOptions) rates(s harmService, zone int) []float64 {
	capacity := float64(s.pods) * limitMillicores / 1000 / requestCost.Seconds()
	var rates []float64
	for _, p := range o.phases {
		for period := range p.periods {
			load, demand := o.traffic(s, p, period)
			rates = append(rates, load*capacity*demand[zone]/demand.total())
		}
	}
	return rates
}
