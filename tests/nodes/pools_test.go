package nodes

import (
	"slices"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// Each tier of podinfo calls the next. As in podinfo's own manifests, no probe is an httpGet. The
// last tier answers late, so that each pod needs several connections at once.
var (
	first  = podinfo("first", `"--backend-url=http://${second}:9898/echo"`)
	second = podinfo("second", `"--backend-url=http://${third}:9898/echo"`)
	third  = podinfo("third", "--random-delay, --random-delay-unit=ms, --random-delay-min=100, --random-delay-max=300")
	chain  = []tier{first, second, third}
)

// first puts the answer of second into a list, and second that of third, which is empty.
var echo = entrance{
	tier: first, from: rates{"zone-a": 40, "zone-b": 40, "zone-c": 40}, clients: manyClients,
	page: control.Page{Path: "/echo", Text: `\"\"`},
}

func podinfo(name, args string) tier {
	return tier{name: name, portName: "http", port: 9898, image: "podinfo", args: "--level=error, " + args}
}

func poolsStayInZoneAfterOneRolloutOfTheirClients(t *testing.T) {
	// Each zone has pods of each tier, so PreferSameZone would keep all bytes in zone.
	const leastInZone = 0.9
	app := startApplication(t, slices.Concat(chain, hotrodTiers), echo, dispatch)
	followTheFourSteps(t)
	terminal := newTerminal(t)
	for _, tier := range chain {
		// recommend may give a quiet Service PreferSameZone in place of this line, which would test no Overlap.
		runPrinted(t, terminal, recommend+" -n shop && zonewise explain -n shop "+tier.name, "svc/"+tier.name+" ", "appProtocol")
	}
	// customer is nearly idle, so its start may last.
	awaitStarts(t, first.name, second.name, third.name, frontend.name, route.name)
	app.observe(t, "the start")

	rollOut(t, second, first, frontend)
	app.observe(t, "the rollouts")
	app.restartClients(t)
	app.observe(t, "the new clients")
	time.Sleep(steadyTime)
	counted := app.observe(t, "in the end").bytes
	show(t, terminal, recommend+" -n shop")

	for name, tiers := range map[string][]tier{"podinfo": chain, "HotROD": {frontend, customer, route}} {
		own := byteCounts{}
		for _, tier := range tiers {
			own[tier.name] = counted[tier.name]
			t.Logf("%s keeps %.1f %% of %d bytes in zone, with the hints %s, and the tuning %q", tier.name,
				100*own[tier.name].inZone(), own[tier.name].all, kube.Hints(endpointsOf(t, tier.name)), storedTuning(t, tier.name))
		}
		share := own.total().inZone()
		t.Logf("%s keeps %.1f %% of its HTTP bytes in zone", name, 100*share)
		if share < leastInZone {
			t.Errorf("%s is more than ten points from PreferSameZone", name)
		}
	}
	check(t, hasHints(t, driver.name, unhinted))
}
