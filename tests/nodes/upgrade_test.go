package nodes

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// With the hints by CPU, the pods of the zone that sends most get 80 % more than the average.
var (
	unevenRates = rates{"zone-a": 60, "zone-b": 20, "zone-c": 20}
	noRates     = rates{"zone-a": 0, "zone-b": 0, "zone-c": 0}
)

func anUpgradeAndARollbackKeepWeightsAndCertificates(t *testing.T) {
	if _, err := kube.Run("kubectl", "get", "--raw", "/apis/metrics.k8s.io/v1beta1"); err != nil {
		t.Fatal("This test needs metrics-server: ", err)
	}
	install(t, os.Getenv("NODES_RELEASED_CHART"), releasedImage(), "loadWindowSeconds=15")
	writer := newWriter(t)
	createWeb(t, time.Millisecond)
	createService(t, "web", kube.OverlapBesideAuto)
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	learn(t, unevenRates, "zone-a")
	before := certificates(t)
	oldImage := runningImage(t)

	helm := func(arguments ...string) {
		writer.during(t, func() {
			run(t, append([]string{"helm", "-n", "zonewise"}, arguments...)...)
			awaitReplicas(t)
		})
		if after := certificates(t); after != before {
			t.Errorf("helm %s has changed the certificates from\n%s\nto\n%s", arguments[0], before, after)
		}
	}

	// With a window of an hour, the new replicas can't learn the weights again.
	helm("upgrade", "zonewise", chart, "--reset-then-reuse-values", "--set", "image.tag=,loadWindowSeconds=3600,"+currentImage())
	if runningImage(t) == oldImage {
		t.Fatalf("the replicas still run %s", oldImage)
	}
	awaitStoredWeights(t, "zone-a")
	settled := sliceVersions(t)
	expectEvenLoad(t, unevenRates)
	if now := sliceVersions(t); now != settled {
		t.Errorf("the slice is still being written: its version %s became %s", settled, now)
	}
	run(t, "zonewise", "check", "--namespace", "zonewise")

	// Now the new version learns other weights. Without traffic, the release can't learn them again.
	helm("upgrade", "zonewise", chart, "--reuse-values", "--set", "loadWindowSeconds=15")
	movedTo := zoneWithFewestPods(t, "zone-b", "zone-c")
	movedRates := rates{"zone-a": 20, "zone-b": 20, "zone-c": 20}
	movedRates[movedTo] = 60
	learn(t, movedRates, movedTo)
	call(t, "web", noRates)
	storeOtherForms(t)
	// The pods are idle, so this version leaves the start to the release.
	createService(t, "starting", kube.Overlap)
	eventually(t, func() error { return hasStartingSpread(t, "starting") })
	// A fixed spread looks like that of a start, but must stay.
	createService(t, "even", kube.Overlap)
	run(t, "kubectl", "-n", shop, "annotate", "service", "even", "zonewise.dev/spread=100%")
	helm("rollback", "zonewise", "1")
	check(t, hasStartingSpread(t, "starting"))
	if image := runningImage(t); image != oldImage {
		t.Fatalf("the replicas run %s instead of %s", image, oldImage)
	}
	// New pods get their hints from the release alone.
	run(t, "kubectl", "-n", shop, "rollout", "restart", "deployment/web")
	run(t, "kubectl", "-n", shop, "rollout", "status", "deployment/web", "--timeout", patience.String())
	awaitStoredWeights(t, movedTo)
	expectOtherFormsToWork(t)
	expectEvenLoad(t, movedRates)
	awaitNarrowedStart(t, "starting")
	check(t, sharesAllPods(t, "even"))
}

// zoneWithFewestPods returns the zone that uses fewer pods of web. If the clients moved to a zone that
// uses all pods, the load would stay even, and the loop would have nothing to learn from.
func zoneWithFewestPods(t *testing.T, one, other string) string {
	if endpoints := endpointsOf(t, "web"); usedBy(endpoints, one) < usedBy(endpoints, other) {
		return one
	}
	return other
}

// awaitNarrowedStart waits until the release has narrowed the spread of a start that it did not store.
func awaitNarrowedStart(t *testing.T, service string) {
	check(t, kube.Eventually(5*time.Minute, func() error {
		endpoints := endpointsOf(t, service)
		if tuning := storedTuning(t, service); strings.Contains(tuning, "spread=100") || lacksAHint(endpoints) {
			return fmt.Errorf("%s has the tuning %q and the hints %q", service, tuning, kube.Hints(endpoints))
		}
		return nil
	}))
	t.Logf("%s has narrowed the start of %s to the hints %s", runningImage(t), service, kube.Hints(endpointsOf(t, service)))
}

// otherForms names a Service for each stored form that the clients of this test do not bring about.
var otherForms = map[string]struct{ weights, tuning, hints string }{
	"confirmed": {"zone-a=0.01,zone-b=0.01,zone-c=0.01", "", inZone},
	"needed":    {"zone-a=33.33,zone-b=33.33,zone-c=33.33", "threshold=100,need=3", inZone},
	"marked":    {"zone-a=33.33,zone-b=33.33,zone-c=33.33", "spread=0,need=3,by=net", inZone},
	"roomy":     {"zone-a=33.33,zone-b=33.33,zone-c=33.33", "spread=0,need=3,spare=34", inZone},
	"spared":    {"zone-a=33.33,zone-b=33.33,zone-c=33.33", "spread=100,except=zone-c", "a:ab,ab b:ab,ab c:c,c"},
	"uncounted": {"zone-a=33.33,zone-b=33.33,zone-c=33.33", "spread=0,unanswered=35", inZone},
}

// storeOtherForms writes them as a restore would, and waits until this version plans by them.
func storeOtherForms(t *testing.T) {
	for name, form := range otherForms {
		createService(t, name, kube.Overlap)
		eventually(t, func() error { return hasStartingSpread(t, name) })
		now := time.Now().UTC().Format(time.RFC3339) + " "
		command := []string{"kubectl", "-n", shop, "annotate", "--overwrite", "endpointslices", "-l", "kubernetes.io/service-name=" + name}
		command = append(command, "zonewise.dev/weights="+now+form.weights)
		if form.tuning != "" {
			command = append(command, "zonewise.dev/tuning="+now+form.tuning)
		} else {
			command = append(command, "zonewise.dev/tuning-")
		}
		run(t, command...)
		awaitHints(t, name, form.hints)
		if stored := slicesOf(t, name)[0].Weights(); stored != now+form.weights {
			t.Fatalf("%s has the weights %q", name, stored)
		}
	}
}

// expectOtherFormsToWork checks that the release has hinted each new pod, and that none of its replicas has crashed.
func expectOtherFormsToWork(t *testing.T) {
	for name := range otherForms {
		endpoints := endpointsOf(t, name)
		t.Logf("Under %s, %s has the hints %s", runningImage(t), name, kube.Hints(endpoints))
		if len(endpoints) == 0 || lacksAHint(endpoints) {
			t.Errorf("%s lacks hints", name)
		}
	}
	for _, pod := range replicaNames(t) {
		restarts := run(t, "kubectl", "-n", "zonewise", "get", "pod", pod, "-o", "jsonpath={.status.containerStatuses[0].restartCount}")
		if restarts != "0" {
			t.Errorf("%s has restarted %s times", pod, restarts)
		}
	}
}

// learn lets the clients call until the weights follow them.
func learn(t *testing.T, from rates, busiest string) {
	call(t, "web", from)
	if err := kube.Eventually(narrowingTime, func() error { return hasLearnedHints(t, busiest) }); err != nil {
		t.Fatalf("%v\n%s", err, run(t, "zonewise", "explain", "-n", shop, "web", "--live"))
	}
	t.Logf("%s has learned %s, with the hints %s", runningImage(t), slicesOf(t, "web")[0].Weights(), kube.Hints(endpointsOf(t, "web")))
}

// awaitStoredWeights waits until the leader plans by the weights of another version. The versions may plan other hints for
// the same weights. Those must settle once the old replicas have gone.
func awaitStoredWeights(t *testing.T, busiest string) {
	eventually(t, func() error {
		report, err := explain("web", "--live")
		if err == nil && (report.Drifted || report.Weights.Source != "Stored") {
			return fmt.Errorf("the new leader says %+v", report)
		}
		return err
	})
	check(t, hasLearnedHints(t, busiest))
}

func expectEvenLoad(t *testing.T, from rates) {
	counted, err := measure(t, "web", from, 20*time.Second)
	check(t, err)
	// The loop tolerates +35 %, and chance adds about 6 points to each pod's 330 requests.
	busiest := float64(6*slices.Max(slices.Collect(maps.Values(counted.byPod))))/float64(counted.total) - 1
	t.Logf("Under %s, the hints are %s, and the busiest pod gets %+.0f %%", runningImage(t), kube.Hints(endpointsOf(t, "web")), 100*busiest)
	if busiest > 0.55 {
		t.Errorf("the learned weights do not apply: the pods answered %v", counted.byPod)
	}
}

// hasLearnedHints checks that a zone has the highest stored weight, and more pods than its own.
func hasLearnedHints(t *testing.T, busiest string) error {
	stored := slicesOf(t, "web")
	endpoints := kube.Ready(stored, "web")
	if heaviestZone(stored[0].Weights()) != busiest || usedBy(endpoints, busiest) <= 2 {
		return fmt.Errorf("web has the weights %q and the hints %q", stored[0].Weights(), kube.Hints(endpoints))
	}
	// A start gives each zone more pods than its own, whatever the loop has learned.
	return hasNoStart(t, "web")
}

// heaviestZone reads stored weights. It is empty if there are none.
func heaviestZone(weights string) string {
	heaviest, most := "", 0
	for _, match := range regexp.MustCompile(`(zone-\w)=(\d+)`).FindAllStringSubmatch(weights, -1) {
		if weight, _ := strconv.Atoi(match[2]); weight > most {
			heaviest, most = match[1], weight
		}
	}
	return heaviest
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
