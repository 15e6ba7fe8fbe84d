package nodes

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// The next version finds only the stored step, and nothing that the last leader has measured.
func eachVersionFinishesTheFirstStepOfTheOther(t *testing.T) {
	install(t, os.Getenv("NODES_RELEASED_CHART"), releasedImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	changeVersionDuringFirstStep(t, "upgrade", "zonewise", chart, "--reset-then-reuse-values", "--set", "image.tag=,"+currentImage())
	run(t, "kubectl", "delete", "namespace", shop, "--timeout", patience.String())
	changeVersionDuringFirstStep(t, "rollback", "zonewise", "1")
}

// changeVersionDuringFirstStep starts a new Service, and runs helm with these arguments at its first step.
func changeVersionDuringFirstStep(t *testing.T, arguments ...string) {
	change := arguments[0]
	createLoadedWeb(t, skewedRates, halfFull, kube.OverlapAsMode)
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	time.Sleep(proxyDelay)
	call(t, "web", skewedRates)
	check(t, kube.Eventually(narrowingTime, func() error {
		if tuning := storedTuning(t, "web"); !strings.Contains(tuning, "hints=test") {
			return fmt.Errorf("web has the tuning %q, which is not the first step of a start", tuning)
		}
		return nil
	}))
	oldImage := runningImage(t)

	run(t, append([]string{"helm", "-n", "zonewise"}, arguments...)...)
	awaitReplicas(t)
	if runningImage(t) == oldImage {
		t.Fatalf("after the %s, the replicas still run %s", change, oldImage)
	}
	expectSafeNarrowing(t, "after the "+change, halfFull)
}
