package nodes

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// Both Services have only PreferSameZone, and share their pods. With a request of 1 ms, the pods of the zone that sends most
// use over 30m under Kubernetes' hints. That is beyond the target of web, and far below that of quiet.
func theSafetyNetSurvivesAnUpgradeAndARollback(t *testing.T) {
	install(t, os.Getenv("NODES_RELEASED_CHART"), releasedImage(),
		"loadWindowSeconds=15", "trafficDistribution=Overlap", "targetCpuUtilization=25%")
	createWeb(t, time.Millisecond)
	for name, capacity := range map[string]string{"web": "100m", "quiet": "1000m"} {
		createService(t, name, "zonewise.dev/cpu-capacity: "+capacity)
		run(t, "kubectl", "-n", shop, "patch", "service", name, "-p", `{"spec":{"trafficDistribution":"PreferSameZone"}}`)
		awaitHints(t, name, inZone)
	}
	learn(t, unevenRates, "zone-a")

	run(t, "helm", "-n", "zonewise", "upgrade", "zonewise", chart, "--reset-then-reuse-values", "--set", "image.tag=,"+currentImage())
	awaitReplicas(t)
	check(t, kube.Eventually(5*time.Minute, func() error {
		// The busy zone keeps its borrowed pods while the new leader measures.
		check(t, hasLearnedHints(t, "zone-a"))
		if tuning := storedTuning(t, "web"); !strings.Contains(tuning, "need=") {
			return fmt.Errorf("web has the tuning %q, without a need", tuning)
		}
		return nil
	}))
	awaitHints(t, "quiet", inZone)
	expectNoFailedRequest(t)
	expectEvenLoad(t, unevenRates)

	run(t, "helm", "-n", "zonewise", "rollback", "zonewise", "1")
	awaitReplicas(t)
	awaitStoredWeights(t, "zone-a")
	expectNoFailedRequest(t)
	expectEvenLoad(t, unevenRates)
	if lacksAHint(endpointsOf(t, "quiet")) {
		t.Error("quiet lacks hints after the rollback")
	}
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
