package nodes

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	// startWindow is the resolution of metrics-server, so each window has a new sample.
	startWindow = 15 * time.Second
	// lateTraffic is longer than the windows that a start with traffic takes to its first step.
	lateTraffic = 10 * startWindow
	// halfFull is the usual load of the pods without hints, in percent of their CPU limit.
	halfFull = 48
)

// Hints that keep this traffic at home give the pods of zone-a 2.4 times the average.
var skewedRates = rates{"zone-a": 40, "zone-b": 5, "zone-c": 5}

func aBareOptInLosesNoRequest(t *testing.T) {
	load, err := strconv.Atoi(cmp.Or(os.Getenv("NODES_LOAD"), strconv.Itoa(halfFull)))
	if err != nil || load < 1 || load > 100 {
		t.Fatalf("NODES_LOAD is %q: set it to a whole percentage, such as 78", os.Getenv("NODES_LOAD"))
	}
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))

	createLoadedWeb(t, skewedRates, load, "")
	awaitHints(t, "web", unhinted)
	time.Sleep(proxyDelay)
	call(t, "web", skewedRates)
	// The Service has not opted in, so requests that fail here show that the machine is too busy.
	expectAnswers(t, "the control, without hints", 4*startWindow)

	create(t, serviceManifest("web", "web", kube.OverlapAsMode))
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	expectSafeNarrowing(t, "after the opt-in", load)

	// The new slice has nothing that the loop has learned.
	run(t, "kubectl", "delete", "namespace", shop, "--timeout", patience.String())
	createLoadedWeb(t, skewedRates, load, kube.OverlapAsMode)
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	time.Sleep(lateTraffic)
	check(t, hasStartingSpread(t, "web"))
	call(t, "web", skewedRates)
	expectSafeNarrowing(t, "in the new Namespace", load)
}

// createLoadedWeb applies the Service together with its pods, as a GitOps tool does. Without hints,
// these rates make the pods use load percent of their limit.
func createLoadedWeb(t *testing.T, from rates, load int, annotations string) {
	const pods, limit = 6, 60 * time.Millisecond
	requestsPerSecond := from["zone-a"] + from["zone-b"] + from["zone-c"]
	cost := pods * limit / time.Duration(requestsPerSecond) * time.Duration(load) / 100
	manifests := serviceManifest("web", "web", annotations) +
		kube.LimitedServers("web", pods, cost, fmt.Sprintf("%dm", limit.Milliseconds()))
	for _, zone := range zones {
		manifests += kube.Client(zone)
	}
	create(t, manifests)
	awaitWeb(t)
}

// hasStartingSpread checks that a Service stores the start, and that each zone uses all six pods.
func hasStartingSpread(t *testing.T, service string) error {
	if err := sharesAllPods(t, service); err != nil {
		return err
	}
	tuning := storedTuning(t, service)
	if !strings.Contains(tuning, "spread=100") || !strings.Contains(tuning, "cause=start") {
		return fmt.Errorf("%s has the tuning %q", service, tuning)
	}
	return nil
}

// sharesAllPods checks that each zone uses all six pods.
func sharesAllPods(t *testing.T, service string) error {
	endpoints := endpointsOf(t, service)
	for _, zone := range zones {
		if usedBy(endpoints, zone) != 6 {
			return fmt.Errorf("%s has the hints %q", service, kube.Hints(endpoints))
		}
	}
	return nil
}

// hasNoStart checks that a Service is at no step of a start.
func hasNoStart(t *testing.T, service string) error {
	if tuning := storedTuning(t, service); strings.Contains(tuning, "cause=start") {
		return fmt.Errorf("the start of %s has not ended: its tuning is %q", service, tuning)
	}
	return nil
}

// expectSafeNarrowing follows the start to its end, and then measures the traffic in zone.
func expectSafeNarrowing(t *testing.T, period string, load int) {
	began := time.Now()
	for step := range 6 {
		expectAnswers(t, fmt.Sprintf("%s, part %d", period, step+1), 2*startWindow)
	}
	// Fuller pods may lack the headroom for any step, and then the spread rightly stays.
	if load > halfFull {
		expectAnswers(t, period+", in the end", 6*startWindow)
		return
	}
	check(t, kube.Eventually(narrowingTime-time.Since(began), func() error { return hasNoStart(t, "web") }))
	t.Logf("%s: the start has ended within %s", period, time.Since(began).Round(time.Second))
	// This keeps the requests under earlier steps out of the last count.
	expectAnswers(t, period+", the last step", proxyDelay)
	counted := expectAnswers(t, period+", in the end", 3*startWindow)
	// Without hints, a third stays in zone. Chance adds less than three points to 2,250 requests.
	if counted.inZone() < 0.365 {
		t.Errorf("%s: only %.0f %% of the requests stay in zone", period, 100*counted.inZone())
	}
}

// expectAnswers waits, and then checks the requests to web since the last count.
func expectAnswers(t *testing.T, period string, wait time.Duration) traffic {
	t.Helper()
	return expectAnswersOf(t, "web", skewedRates, period, wait)
}

// expectAnswersOf is expectAnswers for any Service and rates.
func expectAnswersOf(t *testing.T, service string, from rates, period string, wait time.Duration) traffic {
	t.Helper()
	time.Sleep(wait)
	counted := call(t, service, from)
	t.Logf("%s: %d answers, %.0f %% in zone, and %d failed; hints %s; tuning %q", period, counted.total,
		100*counted.inZone(), counted.errors, kube.Hints(endpointsOf(t, service)), storedTuning(t, service))
	if counted.errors > 0 || counted.total == 0 {
		t.Errorf("%s: %d requests failed, and %d got an answer", period, counted.errors, counted.total)
	}
	return counted
}
