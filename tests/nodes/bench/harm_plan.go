package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"slices"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	harmPods = 6
	// podMillicores is each pod's request, and its limit if it has one. It is small, so that a run needs less than one core.
	// With much less, the pods would come near the 5m that zonewise takes for idle.
	podMillicores = 15
	// quietMillicores replaces podMillicores at quietLoad and unevenLoad, where pods would otherwise count as idle.
	quietMillicores = 25
	// requestCost fits into the 1.5 ms that the limit allows in one period of the kernel's scheduler.
	requestCost = time.Millisecond
	// warmUpCost keeps a new pod at its limit for 6 s, and then adds a fifth of the limit, which fades within a minute.
	warmUpCost = 90 * time.Millisecond
	// defaultWindow is the chart's.
	defaultWindow = time.Minute
)

// A load is the CPU that the requests need, as a share of the CPU requests of all pods.
const (
	// quietLoad leaves room for a pod that serves its zone alone, and so gets twice the average.
	quietLoad = 0.25
	// halfLoad fills pods after a move to 80 %, and yet leaves room for a safe spread below 100 %.
	halfLoad   = 0.5
	busyLoad   = 0.6
	steadyLoad = 0.75
)

// These are seconds of a run. Most Services have traffic in only one of its two rounds, which halves its CPU.
const (
	firstMove   = 150
	secondRound = 750
	secondMove  = 900
	outage      = 1200
	// runSeconds has two minutes without zonewise, after the 15 s for which its replicas delay their shutdown.
	runSeconds = outage + 135
	// rolloutLead is how long before a move a rollout starts, so that it ends about 20 s before it. A rollout takes 35 to 55 s.
	rolloutLead = 65
	// netLoss comes after five windows, in which zonewise measures the Services.
	netLoss = 300
	// beforeLoss is how long every scene of a lost pod has had traffic, at least.
	beforeLoss = 45
	// spotLoss lies in the second round, which has fewer Services.
	spotLoss = secondRound + beforeLoss
	// afterLoss is how long a scene goes on after it has lost a pod.
	afterLoss = 255
)

const (
	// controlService spreads its requests evenly, so only the machine can cause harm to it.
	controlService = "no-hints"
	// sameZoneService has only local hints, so its traffic leaves the zone only if a node ignores them, or probes fail.
	sameZoneService = "same-zone"
	// These are the same two routers in the scene spot, and zonewise beside them.
	spotControlService  = "spot-no-hints"
	spotSameZoneService = "spot-same-zone"
	spotService         = "spot"
	netSpotService      = "net-spot"
)

// safetyNet is the chart value that covers every Service with PreferSameZone. The webhook's
// selector keeps it away from Kubernetes' own routers.
const safetyNet = "safetyNet.enabled=true"

var (
	evenClients = demand{1, 1, 1}
	burst       = demand{50, 25, 25}
)

// step is the traffic of a Service from a second on, until its next step.
type step struct {
	second int
	load   float64
	// demand gives only the zones' shares.
	demand demand
}

// action is something that happens to a Service at a second.
type action struct {
	second int
	name   string
	// do returns what the summary says about it.
	do func(h *harmRun, service string) (string, error)
}

// scene is one row of the results: a Service, and what happens to it.
type scene struct {
	service
	steps   []step
	actions []action
	// The row counts the requests between these two seconds. The traffic ends with it.
	from, until int
	hasNoLimit  bool
	// millicores replaces podMillicores, unless it is 0.
	millicores int
	// hasDefaultStrategy rolls out as Kubernetes does by default, and not three pods at a time.
	hasDefaultStrategy bool
	// isOnSpot keeps new pods away from the nodes that have the label withoutSpot.
	isOnSpot bool
	// isNew delays the Deployment until the traffic is about to start.
	isNew      bool
	usesGoHTTP bool
	// channels is the number of gRPC connections from all zones. With 0, gRPC is not used.
	channels int
	// maxAge is the MaxConnectionAge of gRPC servers. With 0, they have none.
	maxAge time.Duration
	// goesDark ends the node of the last zone when the row begins.
	goesDark bool
}

// request is the CPU request of each pod, in millicores.
func (s scene) request() int {
	return cmp.Or(s.millicores, podMillicores)
}

// lostPod is a scene of even clients, in which a pod is replaced in another zone. Its row begins with the loss.
func lostPod(s service, start, loss int) scene {
	s.pods = harmPods
	return scene{
		service: s, isOnSpot: true,
		steps:   []step{{start, busyLoad, evenClients}},
		actions: []action{{loss, "loss", (*harmRun).losePod}}, from: loss, until: loss + afterLoss,
	}
}

// lostPodScenes returns the rows in which pods of 2/2/2 become 3/2/1.
func lostPodScenes() []scene {
	const sameZone = "PreferSameZone"
	quiet := lostPod(service{name: "net-quiet", title: "the safety net, and quiet pods of 3/2/1", distribution: sameZone}, 0, netLoss)
	quiet.millicores = quietMillicores
	quiet.steps[0].load = quietLoad
	// These pods are uneven from the start, and the row begins when the loop has had its windows.
	quiet.actions[0].second = 0

	return []scene{
		lostPod(service{name: spotControlService, title: "no hints", isKubernetes: true}, secondRound, spotLoss),
		lostPod(service{name: spotSameZoneService, title: sameZone, isKubernetes: true, distribution: sameZone}, secondRound, spotLoss),
		lostPod(service{name: spotService, title: "Overlap", annotations: kube.OverlapAsMode}, secondRound, spotLoss),
		lostPod(service{name: netSpotService, title: "zonewise", distribution: sameZone}, 0, netLoss),
		quiet,
	}
}

// scenes returns all rows, for the clients after a plain move, after a far one, and after one that nearly empties a zone.
func scenes(plain, far, skewed demand) []scene {
	optedIn := func(name, title string) service {
		return service{name: name, title: title, pods: harmPods, annotations: kube.Overlap}
	}
	firstSteps := []step{{0, busyLoad, evenClients}, {firstMove, busyLoad, plain}}
	secondSteps := func(load float64, after demand) []step {
		return []step{{secondRound, load, evenClients}, {secondMove, load, after}}
	}
	rollout := action{secondMove - rolloutLead, "rollout", (*harmRun).rollOut}
	// These clients start when those of spot end. The loop has followed them when the outage begins.
	beforeOutage := []step{{spotLoss + afterLoss, busyLoad, plain}}
	replacement := []action{{outage, "outage", (*harmRun).replacePodWithoutZonewise}}

	control := service{name: controlService, title: "no hints", pods: harmPods, isKubernetes: true, isDrawn: true}
	sameZone := service{name: sameZoneService, title: "PreferSameZone", pods: harmPods, isKubernetes: true, isDrawn: true}
	sameZone.distribution = "PreferSameZone"
	fresh := optedIn("new", "zonewise")
	fresh.isDrawn = true
	pooled := optedIn("pool-1m", "zonewise, pools of one minute")
	pooled.lifetime = 1
	withAuto := optedIn("down-auto", "the same, with `topology-mode: Auto`")
	withAuto.annotations = kube.OverlapBesideAuto

	return append(lostPodScenes(), []scene{
		{service: control, steps: slices.Concat(firstSteps, secondSteps(busyLoad, far)), actions: []action{rollout}, until: runSeconds},
		{service: sameZone, steps: firstSteps, until: secondRound},
		{service: fresh, steps: firstSteps, until: secondRound},
		{service: pooled, steps: firstSteps, until: secondRound},
		{service: optedIn("go", "zonewise, Go's default Transport"), steps: firstSteps, until: secondRound, usesGoHTTP: true},
		{service: optedIn("new-service", "a new Service"), steps: []step{{0, busyLoad, plain}}, until: secondRound, isNew: true},
		{
			service: optedIn("rollout", "a move just after a rollout"),
			steps:   secondSteps(busyLoad, plain), actions: []action{rollout}, from: secondRound, until: outage,
		},
		{service: optedIn("skewed", "a move that nearly empties a zone"), steps: secondSteps(busyLoad, skewed), from: secondRound, until: outage},
		{service: optedIn("far", "a far move"), steps: secondSteps(busyLoad, far), from: secondRound, until: outage},
		{
			service: optedIn("far-spread", "a far move under `zonewise.dev/spread`"),
			// explain needs some windows of traffic to know the load.
			steps:   []step{{secondRound - 180, halfLoad, evenClients}, {secondMove, halfLoad, far}},
			actions: []action{{secondRound, "spread", (*harmRun).setSafeSpread}}, from: secondRound, until: outage,
		},
		{
			service: optedIn("steady", "no limit, a burst of one minute, and a rollout"),
			steps:   []step{{0, steadyLoad, evenClients}, {300, steadyLoad, burst}, {360, steadyLoad, evenClients}},
			actions: []action{{600, "rollout", (*harmRun).rollOut}}, until: outage, hasNoLimit: true,
		},
		{service: optedIn("down", "zonewise is down, and a pod is replaced"), steps: beforeOutage, actions: replacement, from: outage, until: runSeconds},
		{service: withAuto, steps: beforeOutage, actions: replacement, from: outage, until: runSeconds},
	}...)
}

// scenePart has what differs between the parts harm, calm, surge, kept and loss, apart from their scenes.
type scenePart struct {
	name string
	// manifests has the objects that the scenes share.
	manifests string
	// controls are the Services that only a busy machine can harm.
	controls []string
	// Until the end of each of these rows, its traffic leaves the zone only if a node ignores the hints.
	localRows []scene
	// keepUntil is the second from which a replica of zonewise may be gone, so that the commands of keep would fail.
	keepUntil int
	// legend stands below the table of the summary.
	legend func(harmOptions) string
	// pictures has a chart for each file name.
	pictures map[string]sceneChart
}

type sceneChart func(o harmOptions, timeline map[string][]moment) chart

var harmPart = scenePart{
	name:     "harm",
	controls: []string{spotControlService, controlService},
	localRows: []scene{
		{service: service{name: spotSameZoneService}, until: spotLoss},
		{service: service{name: sameZoneService}, until: firstMove},
	},
	keepUntil: outage,
	legend: func(o harmOptions) string {
		return fmt.Sprintf("The rows of spot and net-spot begin with the loss of the pod. The clients move at the seconds %d and %d.",
			o.period(firstMove)*periodSeconds, o.period(secondMove)*periodSeconds)
	},
	pictures: map[string]sceneChart{"harm.svg": harmChart, "spot.svg": spotChart},
}

type harmOptions struct {
	part     scenePart
	services []scene
	// scale is a factor for all seconds of the scenes.
	scale float64
	// spread replaces the value that explain gives, unless it is empty.
	spread string
}

// harmFlags declares the flags of the part harm. The function that it returns reads them after they are parsed, and
// returns all scenes.
func harmFlags(flags *flag.FlagSet) func() (harmOptions, error) {
	o := harmOptions{part: harmPart}
	shares := flags.String("harm-demands", "60:20:20 10:10:80 60:30:10", "harm: the zones' shares after a plain, a far and a skewed move")
	flags.Float64Var(&o.scale, "scale", 1, "harm, calm, surge, kept and loss: a factor for the length of the scenes; zonewise's window stays")
	flags.StringVar(&o.spread, "spread", "", "harm: the spread of far-spread, such as 70% (default: what explain gives)")
	return func() (harmOptions, error) {
		demands, err := parseDemands(words(*shares))
		if err != nil {
			return o, err
		}
		if len(demands) != 3 {
			return o, fmt.Errorf("the part harm needs three demands, such as '%s'", flags.Lookup("harm-demands").DefValue)
		}
		if !(o.scale >= 0.1 && o.scale <= 10) {
			return o, errors.New("the scale must be from 0.1 to 10")
		}
		o.services = scenes(demands[0], demands[1], demands[2])
		return o, nil
	}
}

// period returns the period that starts at a second of the scenes.
func (o harmOptions) period(second int) int {
	return int(math.Round(float64(second) * o.scale / float64(periodSeconds)))
}

// firstPeriod is where the run begins: with the first traffic of its scenes.
func (o harmOptions) firstPeriod() int {
	first := runSeconds
	for _, s := range o.services {
		first = min(first, s.steps[0].second)
	}
	return o.period(first)
}

// periods is where the run ends: with its last scene.
func (o harmOptions) periods() int {
	last := 0
	for _, s := range o.services {
		last = max(last, s.until)
	}
	return o.period(last)
}

// traffic returns the step that a scene is in. Before and after the scene, it has no load.
func (o harmOptions) traffic(s scene, period int) step {
	current := step{demand: evenClients}
	if period >= o.period(s.until) {
		return current
	}
	for _, next := range s.steps {
		if period >= o.period(next.second) {
			current = next
		}
	}
	return current
}

// rates returns the requests a second from one zone to a Service, for each period of the run.
func (o harmOptions) rates(s scene, zone int) []float64 {
	capacity := float64(s.pods*s.request()) / 1000 / requestCost.Seconds()
	var rates []float64
	for period := range o.periods() {
		now := o.traffic(s, period)
		rates = append(rates, now.load*capacity*now.demand[zone]/now.demand.total())
	}
	return rates
}

// counted returns the moments so far that belong to the row of a scene.
func (o harmOptions) counted(s scene, moments []moment) []moment {
	end := min(o.period(s.until), len(moments))
	return moments[min(o.period(s.from), end):end]
}
