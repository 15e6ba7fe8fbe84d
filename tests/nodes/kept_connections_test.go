package nodes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

const (
	// keptConnections is what skewedRates need, because a connection has one request in 4 s.
	keptConnections = 200
	// wholeLife is longer than any test, so only a restart ends a connection.
	wholeLife = 24 * time.Hour
)

// Kept connections leave the load even under any hints. A loop that took this for even clients
// would leave zone-a its own two pods, and the next restart of the clients would fill them.
func keptConnectionsLoseNoRequestInTwoRestarts(t *testing.T) {
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	createLoadedWeb(t, skewedRates, halfFull, "")
	awaitHints(t, "web", unhinted)
	time.Sleep(proxyDelay)
	restartClients(t, skewedRates, wholeLife)
	// The Service has not opted in, so requests that fail here show that the machine is too busy.
	expectKeptAnswers(t, "the control, without hints", 4*startWindow, keptConnections)

	create(t, serviceManifest("web", "web", kube.OverlapAsMode))
	expectTheLoopToWait(t)

	// The first restart may let the loop take a step, and the second moves the load to that step.
	for _, period := range []string{"after the first restart", "after the second restart"} {
		restartClients(t, skewedRates, wholeLife)
		expectKeptAnswers(t, period, 6*startWindow, keptConnections)
	}
}

// restartClients replaces the callers of each zone with new ones, which keep a connection for its
// lifetime. An old caller finishes its request, as in a graceful shutdown. The pods stay, so that no
// count is lost.
func restartClients(t *testing.T, from rates, lifetime time.Duration) {
	t.Helper()
	address := addressOf(t, "web")
	for _, zone := range zones {
		for _, rate := range []float64{0, from[zone]} {
			target := control.Target{Address: address, RequestsPerSecond: rate, Lifetime: lifetime}
			counts, err := kube.Steer(shop, zone, control.Targets{"web": target})
			check(t, err)
			if failed := counts["web"].Errors; failed > 0 {
				t.Errorf("%d requests from %s failed during the restart", failed, zone)
			}
		}
	}
}

// expectTheLoopToWait checks that the start stays at its first step, and that explain says why.
func expectTheLoopToWait(t *testing.T) {
	awaitUnevenStep(t)
	awaitExplanation(t, "it narrows once samples show that the load has followed the last step")
	// The explanation changes after 15 windows with traffic.
	for part := range 5 {
		expectKeptAnswers(t, fmt.Sprintf("the wait, part %d", part+1), 3*startWindow, 0)
		check(t, isAtUnevenStep(t, "web"))
	}
	awaitExplanation(t, "no sample has shown that the load follows the hints")
	check(t, isAtUnevenStep(t, "web"))
}

// awaitUnevenStep waits until the loop has measured the pods of web, and has taken its first step.
func awaitUnevenStep(t *testing.T) {
	t.Helper()
	check(t, kube.Eventually(narrowingTime, func() error { return isAtUnevenStep(t, "web") }))
}

// isAtUnevenStep checks that a start has the hints that show whether the load follows them.
func isAtUnevenStep(t *testing.T, service string) error {
	tuning := storedTuning(t, service)
	if !strings.Contains(tuning, "cause=start") || !strings.Contains(tuning, "hints=test") {
		return fmt.Errorf("%s has the tuning %q, which is not the first step of a start", service, tuning)
	}
	return nil
}

// awaitExplanation waits until the leader's report on web has a clause.
func awaitExplanation(t *testing.T, clause string) {
	t.Helper()
	eventually(t, func() error {
		output, err := kube.Run("zonewise", "explain", "--live", "-n", shop, "web")
		if err != nil {
			return err
		}
		// The report wraps its lines.
		if !strings.Contains(strings.Join(strings.Fields(output), " "), clause) {
			return fmt.Errorf("explain --live does not say %q:\n%s", clause, output)
		}
		t.Logf("$ zonewise explain --live -n shop web\n%s", output)
		return nil
	})
}

// expectKeptAnswers is expectAnswers for clients that open exactly so many connections meanwhile.
func expectKeptAnswers(t *testing.T, period string, wait time.Duration, dials int) {
	t.Helper()
	counted := expectAnswers(t, period, wait)
	// Chance deals the connections, so this shows what the loop has measured.
	t.Logf("%s: the pods answered %v", period, counted.byPod)
	if counted.dials != dials {
		t.Errorf("%s: the clients opened %d connections instead of %d", period, counted.dials, dials)
	}
}
