package nodes

import (
	"fmt"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// A connection has one request in 4 s, so these rates need 120.
var fewRates = rates{"zone-a": 24, "zone-b": 3, "zone-c": 3}

// A limit on the age lets the load follow the hints. But chance deals each pod about twenty
// connections anew in each window, so every sample is noisy.
func aStartEndsWithConnectionsOfLimitedAge(t *testing.T) {
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	createLoadedWeb(t, fewRates, halfFull, "")
	awaitHints(t, "web", unhinted)
	time.Sleep(proxyDelay)
	for zone, rate := range fewRates {
		target := control.Target{Address: addressOf(t, "web"), RequestsPerSecond: rate, Lifetime: startWindow}
		_, err := kube.Steer(shop, zone, control.Targets{"web": target})
		check(t, err)
	}
	// The Service has not opted in, so requests that fail here show that the machine is too busy.
	counted := expectAnswersOf(t, "web", fewRates, "the control, without hints", 4*startWindow)
	if counted.dials < 2*120 || counted.dials > counted.total/2 {
		t.Fatalf("the clients opened %d connections for %d requests", counted.dials, counted.total)
	}

	create(t, serviceManifest("web", "web", kube.OverlapAsMode))
	awaitStarts(t, "web")
	expectAnswersOf(t, "web", fewRates, "the start, and the windows after it", 4*startWindow)
}
