package nodes

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// Both Services have only PreferSameZone, and share their pods. With a request of 1 ms, the pods of the zone that sends most
// use over 30m under Kubernetes' hints. That is beyond 80 % of the capacity of web, and far below that of quiet.
func theSafetyNetSurvivesAnUpgradeAndARollback(t *testing.T) {
	install(t, os.Getenv("NODES_RELEASED_CHART"), releasedImage(), "loadWindowSeconds=15", "safetyNet.enabled=true")
	createWeb(t, time.Millisecond)
	for name, capacity := range map[string]string{"web": "30m", "quiet": "1000m"} {
		createService(t, name, "zonewise.dev/cpu-capacity: "+capacity)
		run(t, "kubectl", "-n", shop, "patch", "service", name, "-p", `{"spec":{"trafficDistribution":"PreferSameZone"}}`)
		awaitHints(t, name, inZone)
	}
	// Until kube-proxy has applied the new Service, requests to it fail.
	time.Sleep(proxyDelay)
	learn(t, unevenRates, "zone-a")
	expectNoFailedRequest(t)

	// The upgrade keeps the switch.
	for _, arguments := range [][]string{
		{"upgrade", "zonewise", chart, "--reset-then-reuse-values", "--set", "image.tag=," + currentImage()},
		{"rollback", "zonewise", "1"},
	} {
		run(t, append([]string{"helm", "-n", "zonewise"}, arguments...)...)
		awaitReplicas(t)
		// The busy zone keeps its borrowed pods while the new leader measures.
		check(t, hasLearnedHints(t, "zone-a"))
		awaitStoredWeights(t, "zone-a")
		awaitNeed(t)
		awaitHints(t, "quiet", inZone)
		expectNoFailedRequest(t)
		expectEvenLoad(t, unevenRates)
	}
}

func awaitNeed(t *testing.T) {
	eventually(t, func() error {
		if tuning := storedTuning(t, "web"); !strings.Contains(tuning, "need=") {
			return fmt.Errorf("web has the tuning %q, without a need", tuning)
		}
		return nil
	})
}

func storedTuning(t *testing.T, service string) string {
	return run(t, "kubectl", "-n", shop, "get", "endpointslices", "-l", "kubernetes.io/service-name="+service,
		"-o", `jsonpath={.items[0].metadata.annotations.zonewise\.dev/tuning}`)
}

// expectNoFailedRequest checks the requests to web since the last count.
func expectNoFailedRequest(t *testing.T) {
	t.Helper()
	counted := call(t, "web", unevenRates)
	t.Logf("Up to %s, %d requests got an answer; the tuning is %q", runningImage(t), counted.total, storedTuning(t, "web"))
	if counted.errors > 0 || counted.total == 0 {
		t.Errorf("%d requests failed, and %d got an answer", counted.errors, counted.total)
	}
}
