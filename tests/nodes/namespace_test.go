package nodes

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

var webRates = rates{"zone-a": 16, "zone-b": 16, "zone-c": 16}

const grpcService = `---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec: {selector: {app: others}, ports: [{name: grpc, port: 80, targetPort: 8080}]}
`

const signlessService = `---
apiVersion: v1
kind: Service
metadata: {name: vague}
spec: {selector: {app: others}, ports: [{port: 80, targetPort: 8080}]}
`

// With a request of 1 ms, the pods of the zone that sends most are beyond 80 % of this capacity.
const sameZoneService = `---
apiVersion: v1
kind: Service
metadata: {name: pay, annotations: {zonewise.dev/cpu-capacity: 30m}}
spec: {selector: {app: pay}, trafficDistribution: PreferSameZone, ports: [{port: 80, targetPort: 8080}]}
`

func ingressManifest(service string) string {
	return fmt.Sprintf(`---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: %[1]s}
spec: {defaultBackend: {service: {name: %[1]s, port: {number: 80}}}}
`, service)
}

func oneAnnotationPicksTheServicesOfANamespace(t *testing.T) {
	install(t, chart, currentImage(), fmt.Sprintf("loadWindowSeconds=%.0f", startWindow.Seconds()))

	// Only web and pay get so much traffic that their load shows the clients. The others share their pods.
	createLoadedWeb(t, webRates, 30, "")
	create(t, kube.Servers("others", 6, 0)+grpcService+serviceManifest("blog", "others", "")+ingressManifest("blog"))
	create(t, kube.Servers("pay", 6, time.Millisecond)+sameZoneService)
	awaitUnhinted(t, "web", "orders", "blog")
	awaitHints(t, "pay", inZone)
	time.Sleep(proxyDelay)
	callShop(t)
	awaitBorrowingUnderTheNet(t)

	terminal := newTerminal(t)
	annotateByTheReport(t, terminal)
	eventually(t, func() error { return hasStartingSpread(t, "web") })
	create(t, serviceManifest("later", "others", "")+serviceManifest("vague", "others", ""))
	eventually(t, func() error { return hasStartingSpread(t, "later") })
	check(t, kube.Eventually(narrowingTime, func() error { return hasHints(t, "web", inZone) }))
	expectShopAnswers(t, "the start", proxyDelay)
	if share := expectShopAnswers(t, "after the start", startWindow)["web"].inZone(); share < 1 {
		t.Errorf("only %.0f %% of the requests to web stay in zone", 100*share)
	}
	awaitUnhinted(t, "orders", "blog")
	check(t, borrowsUnderTheNet(t))
	// The gate has no answer while a Service lacks a steady sample.
	check(t, kube.Eventually(settlingTime, func() error { return hasActions(terminal, recommend+" --fail-on actions", nil) }))
	show(t, terminal, "zonewise explain --live -n shop")
	show(t, terminal, "zonewise check")

	create(t, ingressManifest("later"))
	awaitUnhinted(t, "later")
	check(t, isSkipped(t, "later", "RouteBackend"))

	// The latest release knows no such skip, and needs no sign of HTTP/1.1.
	check(t, hasStartingSpread(t, "vague"))
	create(t, signlessService)
	eventually(t, func() error { return isSkipped(t, "vague", "UnknownProtocol") })
	awaitUnhinted(t, "vague")
	run(t, "helm", "-n", "zonewise", "upgrade", "zonewise", os.Getenv("NODES_RELEASED_CHART"), "--reset-then-reuse-values", "--set", releasedImage())
	awaitReplicas(t)
	eventually(t, func() error { return hasStartingSpread(t, "vague") })
	awaitUnhinted(t, "orders", "blog", "later")
	check(t, hasHints(t, "web", inZone))
	check(t, borrows(t))
	expectShopAnswers(t, "the latest release", startWindow)
}

func isSkipped(t *testing.T, service, reason string) error {
	if tuning := storedTuning(t, service); !strings.Contains(tuning, "skip="+reason) {
		return fmt.Errorf("%s has the tuning %q", service, tuning)
	}
	return nil
}

func borrows(t *testing.T) error {
	if endpoints := endpointsOf(t, "pay"); usedBy(endpoints, "zone-a") <= 2 {
		return fmt.Errorf("pay has the hints %q", kube.Hints(endpoints))
	}
	return nil
}

func borrowsUnderTheNet(t *testing.T) error {
	report, err := explain("pay", "--live")
	if err == nil && report.SafetyNet.State != "Borrowing" {
		return fmt.Errorf("the leader says %+v about pay", report)
	}
	return cmp.Or(err, borrows(t))
}

func awaitBorrowingUnderTheNet(t *testing.T) {
	t.Helper()
	check(t, kube.Eventually(narrowingTime, func() error { return borrowsUnderTheNet(t) }))
	t.Logf("pay has the hints %s, and the tuning %q", kube.Hints(endpointsOf(t, "pay")), storedTuning(t, "pay"))
}

// annotateByTheReport runs the annotation that recommend prints for the Namespace, once it has samples.
func annotateByTheReport(t *testing.T, terminal terminal) {
	t.Helper()
	runPrinted(t, terminal, recommend, "namespace shop", "heuristic=Overlap")
}

// runPrinted waits until a report prints a command of kubectl that gives an object a setting, and runs it.
func runPrinted(t *testing.T, terminal terminal, report, object, setting string) {
	t.Helper()
	check(t, kube.Eventually(2*patience, func() error {
		output, err := terminal.run(report)
		if err != nil {
			return err
		}
		for _, command := range printedCommands(output) {
			if strings.HasPrefix(command, "kubectl ") && strings.Contains(command, object) && strings.Contains(command, setting) {
				t.Logf("$ %s\n%s", report, output)
				show(t, terminal, command)
				return nil
			}
		}
		return fmt.Errorf("%s prints no command for %s:\n%s", report, object, output)
	}))
}

func awaitUnhinted(t *testing.T, services ...string) {
	t.Helper()
	for _, service := range services {
		awaitHints(t, service, unhinted)
	}
}

func callShop(t *testing.T) map[string]traffic {
	t.Helper()
	few := rates{"zone-a": 1, "zone-b": 1, "zone-c": 1}
	return callAll(t, map[string]rates{"web": webRates, "pay": unevenRates, "orders": few, "blog": few})
}

// expectShopAnswers waits, and then checks that all requests since the last count got an answer.
func expectShopAnswers(t *testing.T, period string, wait time.Duration) map[string]traffic {
	t.Helper()
	time.Sleep(wait)
	all := callShop(t)
	for service, counted := range all {
		t.Logf("%s: %s has %d answers, %.0f %% in zone, and %d failed", period, service, counted.total, 100*counted.inZone(), counted.errors)
		if counted.errors > 0 || counted.total == 0 {
			t.Errorf("%s: %d requests to %s failed, and %d got an answer", period, counted.errors, service, counted.total)
		}
	}
	return all
}
