package nodes

import (
	"fmt"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// Each pod has three workers, and a request takes one for 400 ms. So 27 requests a second use 60 % of
// all workers, and almost no CPU. The two pods of zone-a could not carry that zone's traffic.
func podsThatRunOutOfWorkersFailNoMoreRequests(t *testing.T) {
	hinted := tier{
		name: "workers", portName: "main", port: 8080, image: "gunicorn", probePath: "/ready", limits: "cpu: 1",
		args: `--workers=3, "--bind=:8080", --worker-tmp-dir=/dev/shm, --no-control-socket, "workers:app"`,
	}
	plain := hinted
	plain.name, plain.annotations = "control", "service.kubernetes.io/topology-mode: Disabled"
	// Requests arrive at random, so even a healthy pod makes a few of them wait for over a second.
	callers := func(of tier) entrance {
		from := rates{"zone-a": 18.9, "zone-b": 4.05, "zone-c": 4.05}
		return entrance{tier: of, from: from, page: control.Page{Path: "/", Text: "done"}, timeout: 5 * time.Second}
	}
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	app := startApplication(t, []tier{hinted, plain}, callers(hinted), callers(plain))
	expectNoMoreFailures := func(period string) observation {
		seen := app.observe(t, period)
		if failed, usual := seen.outcomes[hinted.name].failed(), seen.outcomes[plain.name].failed(); failed > usual {
			t.Errorf("%s: %d requests failed with zonewise, and %d without hints", period, failed, usual)
		}
		return seen
	}

	annotateByTheReport(t, newTerminal(t))
	app.observe(t, "without hints")
	awaitStarts(t, hinted.name)
	expectNoMoreFailures("the start")
	// This is long enough for the loop to change its weights, and for a full pod to fail three probes.
	time.Sleep(12 * startWindow)
	inZone := expectNoMoreFailures("after the start").bytes[hinted.name].inZone()
	t.Logf("%.0f %% stay in zone, with the hints %s", 100*inZone, kube.Hints(endpointsOf(t, hinted.name)))
	// Without hints, a third stays in zone. Chance adds less than three points to 4,860 requests.
	if inZone < 0.365 {
		t.Error("the hints save nothing")
	}
	check(t, hasHints(t, plain.name, unhinted))
}
