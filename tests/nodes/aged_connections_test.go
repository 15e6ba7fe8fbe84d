package nodes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// A connection has one request in 4 s, so these rates need 120.
var fewRates = rates{"zone-a": 24, "zone-b": 3, "zone-c": 3}

// A limit on the age lets the load follow the hints. But chance deals each pod about twenty
// connections anew in each window, so every sample is noisy.
func theFirstStepPassesWithConnectionsOfLimitedAge(t *testing.T) {
	const mostWindows = 120
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	createLoadedWeb(t, fewRates, halfFull, "")
	awaitHints(t, "web", unhinted)
	time.Sleep(proxyDelay)
	restartClients(t, fewRates, startWindow)
	// The Service has not opted in, so requests that fail here show that the machine is too busy.
	counted := expectAnswersOf(t, "web", fewRates, "the control, without hints", 4*startWindow)
	if counted.dials < 2*120 || counted.dials > counted.total/2 {
		t.Fatalf("the clients opened %d connections for %d requests", counted.dials, counted.total)
	}

	create(t, serviceManifest("web", "web", kube.OverlapAsMode))
	began := time.Now()
	stepWindow := 0
	for window := 0; window < mostWindows; {
		expectAnswersOf(t, "web", fewRates, fmt.Sprintf("window %d", window+1), startWindow)
		window = int(time.Since(began) / startWindow)
		tuning := storedTuning(t, "web")
		if stepWindow == 0 && strings.Contains(tuning, "hints=test") {
			stepWindow = window
		}
		if stepWindow > 0 && isBeyondFirstStep(tuning) {
			t.Logf("The first step began %d windows after the opt-in, and had passed after %d", stepWindow, window)
			expectAnswersOf(t, "web", fewRates, "after the first step", 4*startWindow)
			return
		}
	}
	t.Errorf("the first step has not passed after %d windows: the tuning is %q", mostWindows, storedTuning(t, "web"))
}

// isBeyondFirstStep reads the tuning of a Service that has been at its first step. Busy pods also
// end that step, but they bring equal hints.
func isBeyondFirstStep(tuning string) bool {
	return !strings.Contains(tuning, "hints=test") && !strings.Contains(tuning, "spread=100")
}
