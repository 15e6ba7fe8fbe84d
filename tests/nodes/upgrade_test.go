package nodes

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// With the hints by CPU, the pods of zone-a get 80 % more than the average.
var unevenRates = rates{"zone-a": 60, "zone-b": 20, "zone-c": 20}

func anUpgradeKeepsWeightsAndCertificates(t *testing.T) {
	if _, err := kube.Run("kubectl", "get", "--raw", "/apis/metrics.k8s.io/v1beta1"); err != nil {
		t.Fatal("This test needs metrics-server: ", err)
	}
	install(t, os.Getenv("NODES_RELEASED_CHART"), releasedImage(), "loadWindowSeconds=15")
	writer := newWriter(t)
	createWeb(t, time.Millisecond)
	createService(t, "web", kube.Overlap)
	awaitHints(t, "web", inZone)
	call(t, "web", unevenRates)
	check(t, kube.Eventually(5*time.Minute, func() error { return hasLearnedHints(t) }))
	t.Logf("The release has learned %s, with the hints %s", slicesOf(t, "web")[0].Weights(), kube.Hints(endpointsOf(t, "web")))
	before := certificates(t)
	oldImage := runningImage(t)

	writer.during(t, func() {
		// With a window of an hour, the new replicas can't learn the weights again.
		run(t, "helm", "-n", "zonewise", "upgrade", "zonewise", chart, "--reset-then-reuse-values",
			"--set", "image.tag=,loadWindowSeconds=3600,"+currentImage())
		awaitReplicas(t)
	})

	if runningImage(t) == oldImage {
		t.Fatalf("the replicas still run %s", oldImage)
	}

	// The versions may plan other hints for the same weights. Those must settle once the old replicas have gone.
	eventually(t, func() error {
		report, err := explain("web", "--live")
		if err == nil && (report.Drifted || report.Weights.Source != "Stored") {
			return fmt.Errorf("the new leader says %+v", report)
		}
		return err
	})
	check(t, hasLearnedHints(t))
	settled := sliceVersions(t)
	counted, err := measure(t, "web", unevenRates, 20*time.Second)
	check(t, err)
	if now := sliceVersions(t); now != settled {
		t.Errorf("the slice is still being written: its version %s became %s", settled, now)
	}
	// The loop tolerates +35 %, and chance adds about 6 points to each pod's 330 requests.
	busiest := float64(6*slices.Max(slices.Collect(maps.Values(counted.byPod))))/float64(counted.total) - 1
	t.Logf("After the upgrade, the hints are %s, and the busiest pod gets %+.0f %%", kube.Hints(endpointsOf(t, "web")), 100*busiest)
	if busiest > 0.55 {
		t.Errorf("the learned weights do not apply: the pods answered %v", counted.byPod)
	}
	if after := certificates(t); after != before {
		t.Errorf("the certificates have changed from\n%s\nto\n%s", before, after)
	}
	run(t, "zonewise", "check", "--namespace", "zonewise")
}

func hasLearnedHints(t *testing.T) error {
	stored := slicesOf(t, "web")
	endpoints := kube.Ready(stored, "web")
	if stored[0].Weights() == "" || serving(endpoints, "zone-a") <= 2 {
		return fmt.Errorf("web has the weights %q and the hints %q", stored[0].Weights(), kube.Hints(endpoints))
	}
	return nil
}

func runningImage(t *testing.T) string {
	return run(t, "kubectl", "-n", "zonewise", "get", "pod", replicaNames(t)[0], "-o", "jsonpath={.spec.containers[0].image}")
}

func sliceVersions(t *testing.T) string {
	return run(t, "kubectl", "-n", shop, "get", "endpointslices", "-l", "kubernetes.io/service-name=web", "-o", "jsonpath={.items[*].metadata.resourceVersion}")
}

// certificates returns the CA, the serving certificate, and the CA that the API server trusts.
func certificates(t *testing.T) string {
	secrets, err := kube.Get[kube.List[struct{ Data map[string]string }]]("-n", "zonewise", "secrets", "--field-selector", "type!=helm.sh/release.v1")
	check(t, err)
	bundle := run(t, "kubectl", "get", "mutatingwebhookconfiguration", "zonewise", "-o", "jsonpath={.webhooks[0].clientConfig.caBundle}")
	if len(secrets.Items) != 1 || bundle == "" {
		t.Fatalf("there are %d Secrets, and the webhook trusts %q", len(secrets.Items), bundle)
	}
	data := secrets.Items[0].Data
	return fmt.Sprintln(data["ca.crt"], data["tls.crt"], bundle)
}
