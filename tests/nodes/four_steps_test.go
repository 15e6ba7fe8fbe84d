package nodes

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	// warmUpTime lets the clients open their connections before any hint exists.
	warmUpTime = 15 * time.Second
	// steadyTime is how long a phase without a change lasts.
	steadyTime = 3 * startWindow
	// reportTolerance is how far the reported share of the traffic in zone may be from the counted one.
	reportTolerance = 0.05
)

// publicApp is a public application whose tiers call each other with their own HTTP or gRPC clients.
// The tests run one at a time, because a rollout beside both would use up two cores.
type publicApp struct {
	// tiers begins with the one that the outer clients call, and ends with one that has most requests.
	tiers    []tier
	entrance entrance
	// starts are the tiers that the Namespace's annotation picks, and that are busy enough to end their start.
	starts []string
}

var (
	hotrodApp  = publicApp{hotrodTiers, dispatch, []string{frontend.name, route.name}}
	podinfoApp = publicApp{chain, echo, nil}
)

// phase is a part of the scene that each routing goes through.
type phase struct {
	name string
	// change is nil if the phase is steady.
	change func(publicApp, *testing.T)
}

var phases = []phase{
	{"after the adoption", nil},
	{"rollouts", publicApp.rollOut},
	{afterRollouts, nil},
	{"lost pod", publicApp.loseAPod},
	{lastPhase, nil},
}

const (
	// adoption is the phase in which a routing comes into effect. Its length differs, so the table
	// leaves it out.
	adoption      = "adoption"
	afterRollouts = "after the rollouts"
	lastPhase     = "after the loss"
)

// routing is a way to route an application's traffic, with what it led to in each phase.
type routing struct {
	name string
	// adopt changes the running application.
	adopt func(*testing.T)
	// checkEnd, if there is one, judges the bytes of the last phase.
	checkEnd func(*testing.T, byteCounts)
	seen     map[string]observation
}

func (app publicApp) theFourStepsSaveAndFailNoMoreRequests(t *testing.T) {
	noHints := &routing{name: "no hints", adopt: func(*testing.T) {}}
	sameZone := &routing{name: "PreferSameZone", adopt: app.preferSameZone}
	zonewise := &routing{name: "zonewise", adopt: app.adoptZonewise, checkEnd: app.expectReportNearCount}
	routings := []*routing{noHints, sameZone, zonewise}
	for _, it := range routings {
		t.Run(it.name, func(t *testing.T) {
			t.Cleanup(func() { removeAll(t) })
			it.play(t, app)
		})
	}
	t.Log("\n" + app.comparison(routings))

	for phase, seen := range zonewise.seen {
		control, isPlayed := noHints.seen[phase]
		if !isPlayed {
			continue
		}
		called := app.entrance.tier.name
		compareFailures(t, phase, seen.outcomes[called], control.outcomes[called])
		if phase == afterRollouts {
			expectSavings(t, seen.bytes.total(), control.bytes.total())
		}
	}
}

// expectSavings requires that a third fewer of the bytes cross zones.
func expectSavings(t *testing.T, counted, control byteCount) {
	t.Helper()
	if 1-counted.inZone() > (1-control.inZone())*2/3 {
		t.Errorf("%.0f %% stay in zone with zonewise, and %.0f %% without hints", 100*counted.inZone(), 100*control.inZone())
	}
}

// compareFailures allows for chance only in the calls to HotROD's driver. It exits without
// finishing them, so its rollout fails some under any routing.
func compareFailures(t *testing.T, what string, seen, control outcome) {
	t.Helper()
	cutOff, usuallyCutOff := seen.failedWith(grpcError), control.failedWith(grpcError)
	if isMoreThanChance(cutOff, usuallyCutOff) || seen.failed()-cutOff > control.failed()-usuallyCutOff {
		t.Errorf("%s: the failures are %v with zonewise, and %v without hints", what, seen.failures, control.failures)
	}
}

// isMoreThanChance tells whether a count exceeds its control by over two standard deviations. The
// difference of two counts of rare events has their sum as its variance. So 4 failures pass beside
// none, and 10 beside 3.
func isMoreThanChance(count, control int) bool {
	return float64(count-control) > 2*math.Sqrt(float64(count+control))
}

// play starts the application anew, so that no routing inherits the connections of another.
func (it *routing) play(t *testing.T, app publicApp) {
	it.seen = map[string]observation{}
	running := startApplication(t, app.tiers, app.entrance)
	time.Sleep(warmUpTime)
	it.adopt(t)
	it.seen[adoption] = running.observe(t, adoption)
	for _, phase := range phases {
		if phase.change == nil {
			time.Sleep(steadyTime)
		} else {
			phase.change(app, t)
		}
		it.seen[phase.name] = running.observe(t, phase.name)
	}
	// Reports count a gain only once the pods have been replaced, so earlier ones are too low.
	if it.checkEnd != nil {
		it.checkEnd(t, it.seen[lastPhase].bytes)
	}
}

func (app publicApp) rollOut(t *testing.T) {
	rollOut(t, app.tiers...)
}

// loseAPod takes a pod of zone-a from the last tier. No other pod replaces it.
func (app publicApp) loseAPod(t *testing.T) {
	name := app.tiers[len(app.tiers)-1].name
	lost := endpointsOf(t, name)[0].TargetRef.Name
	run(t, "kubectl", "-n", shop, "annotate", "pod", lost, "controller.kubernetes.io/pod-deletion-cost=-1")
	run(t, "kubectl", "-n", shop, "scale", "deployment/"+name, "--replicas", fmt.Sprint(podsPerTier-1))
	awaitPodsOfTier(t, name, podsPerTier-1)
}

// preferSameZone is Kubernetes' own routing, without zonewise.
func (app publicApp) preferSameZone(t *testing.T) {
	for _, tier := range app.tiers {
		run(t, "kubectl", "-n", shop, "patch", "service", tier.name, "-p", `{"spec": {"trafficDistribution": "PreferSameZone"}}`)
		awaitHints(t, tier.name, inZone)
	}
	time.Sleep(proxyDelay)
}

// adoptZonewise follows the four steps, and then runs whatever recommend still prints.
func (app publicApp) adoptZonewise(t *testing.T) {
	followTheFourSteps(t)
	terminal := newTerminal(t)
	for _, command := range printedCommands(show(t, terminal, recommend+" -n shop")) {
		show(t, terminal, command)
	}
	time.Sleep(2 * startWindow)
	starting := slices.Clone(app.starts)
	for _, tier := range app.tiers {
		// The start of customer may last, because it is nearly idle.
		if tier.name != customer.name && !slices.Contains(starting, tier.name) &&
			strings.Contains(storedTuning(t, tier.name), "cause=start") {
			starting = append(starting, tier.name)
		}
	}
	awaitStarts(t, starting...)
	show(t, terminal, "zonewise explain -n shop")
}

// followTheFourSteps runs the README's commands. The short window is the only value that it adds.
func followTheFourSteps(t *testing.T) {
	terminal := newTerminal(t)
	// recommend needs a sample of each pod from after its warm-up.
	time.Sleep(time.Minute)
	var commands []string
	for _, block := range blocksOf(t, "README.md", "## Four steps") {
		if block.language == "sh" {
			commands = append(commands, block.lines...)
		}
	}
	for _, command := range commands {
		if strings.HasPrefix(command, "helm install ") {
			command += fmt.Sprintf(" --set loadWindowSeconds=%.0f", startWindow.Seconds())
		}
		if !isBuild(command) {
			show(t, terminal, command)
		}
	}
	awaitReplicas(t)
}

// shopReport has the keys of recommend's JSON that say what is reached.
type shopReport struct {
	Services []struct {
		Name   string
		Share  float64
		InZone struct{ Now float64 }
	}
	Totals struct {
		WeighedBy string
		InZone    struct{ Now float64 }
	}
}

func reportOnShop(t *testing.T, flags ...string) shopReport {
	t.Helper()
	var report shopReport
	output := run(t, append([]string{"zonewise", "recommend", "-n", shop, "-o", "json"}, flags...)...)
	check(t, json.Unmarshal([]byte(output), &report))
	return report
}

// describe shows a Service's traffic in zone, and its part of the total.
func (it shopReport) describe(name string) string {
	for _, service := range it.Services {
		if service.Name == name {
			return shareAndWeight(service.InZone.Now, service.Share)
		}
	}
	return "-"
}

// inZoneBy is the reported traffic in zone if each Service weighs as much as its counted bytes.
func (it shopReport) inZoneBy(counted byteCounts) float64 {
	sum := 0.0
	for _, service := range it.Services {
		sum += service.InZone.Now * float64(counted[service.Name].all)
	}
	return sum / float64(counted.total().all)
}

func shareAndWeight(inZone, weight float64) string {
	return fmt.Sprintf("%.1f %% (%.0f %%)", 100*inZone, 100*weight)
}

// expectReportNearCount judges the Services' shares in the report of the README's command. It only
// logs the totals, which weigh the Services by CPU or by the kubelets' estimate.
func (app publicApp) expectReportNearCount(t *testing.T, counted byteCounts) {
	plain, withBytes := reportOnShop(t), reportOnShop(t, "--bytes-from", "kubelets")
	total := counted.total()
	rows := []string{fmt.Sprintf("in zone (weight)\tcounted\trecommend, by %s\twith the kubelets, by %s\thints\ttuning",
		plain.Totals.WeighedBy, withBytes.Totals.WeighedBy)}
	for _, tier := range app.tiers {
		count := counted[tier.name]
		rows = append(rows, strings.Join([]string{
			tier.name, shareAndWeight(count.inZone(), float64(count.all)/float64(total.all)),
			plain.describe(tier.name), withBytes.describe(tier.name), kube.Hints(endpointsOf(t, tier.name)), storedTuning(t, tier.name),
		}, "\t"))
	}
	rows = append(rows, fmt.Sprintf("all\t%.1f %%\t%.1f %%\t%.1f %%\t\t",
		100*total.inZone(), 100*plain.Totals.InZone.Now, 100*withBytes.Totals.InZone.Now))
	t.Log("\n" + aligned(rows))
	show(t, newTerminal(t), recommend+" -n shop")

	byCount := plain.inZoneBy(counted)
	t.Logf("weighed by the counted bytes, recommend's shares give %.1f %%", 100*byCount)
	if math.Abs(byCount-total.inZone()) > reportTolerance {
		t.Errorf("the Services' shares are wrong, because the nodes have counted %.1f %%", 100*total.inZone())
	}
}

// comparison is a table with a row for each phase and routing. Phases differ in length, so the bytes are those of one request.
func (app publicApp) comparison(routings []*routing) string {
	header := "phase\trouting\trequests\tfailed\tsimulated errors\tp50 ms\tp99 ms\tbytes across zones, a request\tin zone"
	for _, tier := range app.tiers {
		header += "\t" + tier.name
	}
	rows := []string{header}
	for _, phase := range phases {
		for _, routing := range routings {
			seen, isPlayed := routing.seen[phase.name]
			if !isPlayed {
				continue
			}
			total, calls := seen.bytes.total(), seen.outcomes[app.entrance.tier.name]
			row := fmt.Sprintf("%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%.1f %%", phase.name, routing.name, calls.requests(), calls.failed(), calls.simulated,
				calls.percentile(50), calls.percentile(99), total.crossed/calls.requests(), 100*total.inZone())
			for _, tier := range app.tiers {
				row += fmt.Sprintf("\t%.0f %%", 100*seen.bytes[tier.name].inZone())
			}
			rows = append(rows, row)
		}
	}
	return aligned(rows)
}

// aligned lays out rows whose cells are separated by tabs.
func aligned(rows []string) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, strings.Join(rows, "\n"))
	table.Flush()
	return text.String()
}
