package nodes

import (
	"fmt"
	"os"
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
	// The Service bypass has the same pods and no hints, so its traffic can't pass the step of web.
	createLoadedWeb(t, skewedRates, halfFull, kube.OverlapAsMode)
	createService(t, "bypass", "")
	awaitHints(t, "bypass", unhinted)
	time.Sleep(proxyDelay)
	call(t, "bypass", skewedRates)
	awaitUnevenStep(t)
	oldImage := runningImage(t)

	run(t, append([]string{"helm", "-n", "zonewise"}, arguments...)...)
	awaitReplicas(t)
	if runningImage(t) == oldImage {
		t.Fatalf("after the %s, the replicas still run %s", change, oldImage)
	}
	for part := range 4 {
		expectAnswersOf(t, "bypass", skewedRates, fmt.Sprintf("the wait after the %s, part %d", change, part+1), 2*startWindow)
		check(t, isAtUnevenStep(t, "web"))
	}
	if sharesAllPods(t, "web") == nil {
		t.Fatalf("after the %s, the first step has equal hints", change)
	}

	callAll(t, map[string]rates{"bypass": noRates, "web": skewedRates})
	check(t, kube.Eventually(narrowingTime, func() error {
		if tuning := storedTuning(t, "web"); !isBeyondFirstStep(tuning) {
			return fmt.Errorf("after the %s, the first step has not passed: the tuning is %q", change, tuning)
		}
		return nil
	}))
	expectAnswers(t, "the next step after the "+change, 2*startWindow)
}
