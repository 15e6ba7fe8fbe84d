package nodes

import (
	"fmt"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// The node of zone-c stands for an older generation. Under the first step, its pods share their
// hints with faster ones, and that difference must not keep the start from ending.
func aStartEndsWithPodsThatDiffer(t *testing.T) {
	// The fast pods use 42 % of their limit and the slow ones 59 %, so the average is halfFull.
	const fastLoad, slowness = 42, 1.4
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	createLoadedWeb(t, skewedRates, fastLoad, "")
	awaitHints(t, "web", unhinted)
	for _, endpoint := range endpointsOf(t, "web") {
		if endpoint.Zone == "zone-c" {
			eventually(t, func() error {
				_, err := kube.Call(shop, endpoint.TargetRef.Name, control.SlowPath, slowness)
				return err
			})
		}
	}
	optInAfterControl(t)
}

// optInAfterControl counts requests without hints, and then follows the start to its end.
func optInAfterControl(t *testing.T) {
	time.Sleep(proxyDelay)
	call(t, "web", skewedRates)
	// The Service has not opted in, so requests that fail here show that the machine is too busy.
	expectAnswers(t, "the control, without hints", 4*startWindow)
	t.Logf("Without hints, the pods use:\n%s", run(t, "kubectl", "-n", shop, "top", "pods", "-l", "app=web"))

	create(t, serviceManifest("web", "web", kube.OverlapAsMode))
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	expectSafeNarrowing(t, "after the opt-in", halfFull)
}

// Two Deployments are behind one Service. The same traffic fills the small pods twice as much, so
// each step must suit those.
func aStartEndsWithPodsOfTwoSizes(t *testing.T) {
	// Without hints, each of the six pods uses 29m, which is halfFull for the small ones.
	const cost = 3456 * time.Microsecond
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))
	manifests := serviceManifest("web", "web", "") +
		kube.LimitedServers("web", 3, cost, "120m") +
		kube.MoreLimitedServers("small", "web", 3, cost, "60m")
	for _, zone := range zones {
		manifests += kube.Client(zone)
	}
	create(t, manifests)
	awaitWeb(t)
	run(t, "kubectl", "-n", shop, "rollout", "status", "deployment/small", "--timeout", patience.String())
	awaitHints(t, "web", unhinted)
	optInAfterControl(t)
}
