package nodes

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"zonewise.dev/nodes/kube"
)

var evenRates = rates{"zone-a": 20, "zone-b": 20, "zone-c": 20}

func aRollingRestartLosesNoHint(t *testing.T) {
	install(t, chart, currentImage())
	writer := newWriter(t)
	old := replicaNames(t)
	before := warningsAbout(t, old)
	writer.during(t, func() {
		run(t, "kubectl", "-n", "zonewise", "rollout", "restart", "deployment/zonewise")
		awaitReplicas(t)
	})
	for _, pod := range replicaNames(t) {
		if slices.Contains(old, pod) {
			t.Errorf("%s was not replaced", pod)
		}
	}
	if after := warningsAbout(t, old); !slices.Equal(before, after) {
		t.Errorf("the terminating replicas caused Warning Events: %q became %q", before, after)
	}
}

func checkWaitsInVainUntilTheRollback(t *testing.T) {
	install(t, chart, currentImage())
	_, err := kube.Run("helm", "-n", "zonewise", "upgrade", "zonewise", chart, "--wait", "--timeout=10s", "--reuse-values",
		"--set", "image.tag=missing,image.pullPolicy=Never")
	if err == nil {
		t.Error("helm upgrade --wait succeeds without the image")
	}
	run(t, "zonewise", "check", "--namespace", "zonewise")
	output, err := kube.Run("zonewise", "check", "--wait=10s", "--namespace", "zonewise")
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 1 || !hasLine(output, "failure rollout") {
		t.Fatalf("check --wait ended with %v:\n%s", err, output)
	}
	run(t, "helm", "-n", "zonewise", "rollback", "zonewise")
	run(t, "zonewise", "check", "--wait", "--namespace", "zonewise")
}

// warningsAbout lists the Warning Events of some replicas, with their counts.
// It leaves out a readiness probe that was refused only once.
func warningsAbout(t *testing.T, pods []string) []string {
	type event struct {
		InvolvedObject  struct{ Name string }
		Reason, Message string
		Count           int
	}
	// The nodes of with-nodes have no cluster DNS, and their kubelets keep saying so.
	events, err := kube.Get[kube.List[event]]("-n", "zonewise", "events", "--field-selector", "type=Warning,reason!=MissingClusterDNS")
	check(t, err)
	var warnings []string
	for _, event := range events.Items {
		// The kubelet probes readiness until it has also stopped the pod's sandbox,
		// so one probe can follow the exit.
		isRefused := strings.HasPrefix(event.Message, "Readiness probe") && strings.HasSuffix(event.Message, "connection refused")
		if isRefused && event.Count == 1 {
			continue
		}
		if slices.Contains(pods, event.InvolvedObject.Name) {
			warnings = append(warnings, fmt.Sprintf("%s, %d times: %s", event.Reason, event.Count, event.Message))
		}
	}
	return warnings
}

func theEmergencyStopTakesTheHintsOutOfEffect(t *testing.T) {
	// Clients can't tell the spread of a start from no hints, and these nearly idle pods would keep it.
	install(t, chart, currentImage(), "safeStart=false")
	createWeb(t, 0)
	createService(t, "web", kube.Overlap)
	awaitCrossing(t, "web", evenRates, 0, 0)
	writer := newWriter(t)

	terminal := newTerminal(t)
	runAll := func(commands block) {
		for _, line := range commands.lines {
			_, err := terminal.run(line)
			check(t, err)
		}
	}
	blocks := blocksOf(t, "docs/incident.md", "## Stop in an emergency")
	runAll(blocks[0])
	runAll(blocks[1])
	if hints := kube.Hints(endpointsOf(t, "web")); hints != unhinted {
		t.Errorf("web has the hints %q right after the stop", hints)
	}
	if err := writer.write(); !errors.Is(err, errUnhinted) {
		t.Errorf("a write after the stop must succeed without hints, but its error is %v", err)
	}
	// Without hints, two thirds of the requests leave their zone.
	awaitCrossing(t, "web", evenRates, 0.5, 0.8)
	awaitPods(t, 0)
	awaitHints(t, "web", unhinted)

	runAll(blocks[2])
	awaitHints(t, "web", inZone)
	eventually(t, writer.write)
	awaitCrossing(t, "web", evenRates, 0, 0)
}

func anUninstallLeavesNoHintsAndNoObjects(t *testing.T) {
	install(t, chart, currentImage())
	createWeb(t, 0)
	// With these weights, zone-a borrows pods. So zonewise's hints differ from Kubernetes' own.
	const weights = ", zonewise.dev/zone-weights: 'zone-a=4,zone-b=1,zone-c=1'"
	createService(t, "web", kube.Overlap+weights)
	createService(t, "auto", kube.OverlapBesideAuto+weights)
	eventually(t, func() error {
		for _, service := range []string{"web", "auto"} {
			if endpoints := endpointsOf(t, service); serving(endpoints, "zone-a") <= 2 {
				return fmt.Errorf("%s has the hints %q", service, kube.Hints(endpoints))
			}
		}
		return nil
	})

	createService(t, "starting", kube.Overlap)
	eventually(t, func() error { return hasStartingSpread(t, "starting") })

	run(t, "helm", "-n", "zonewise", "uninstall", "zonewise")
	check(t, hasHints(t, "web", unhinted))
	check(t, hasHints(t, "starting", unhinted))
	if stored := slicesOf(t, "starting")[0].Weights() + storedTuning(t, "starting"); stored != "" {
		t.Errorf("the uninstall has left %q of the start", stored)
	}
	annotations := run(t, "kubectl", "get", "endpointslices", "-A", "-o", "jsonpath={.items[*].metadata.annotations}")
	if strings.Contains(annotations, "zonewise.dev/") {
		t.Errorf("the uninstall has left annotations on slices: %s", annotations)
	}
	awaitCrossing(t, "web", evenRates, 0.5, 0.8)
	// topology-mode stays, so Kubernetes hints this Service.
	awaitHints(t, "auto", inZone)
	awaitPods(t, 0)

	// The Job stays for its log. The garbage collector deletes the Secret and the Lease.
	wanted := []string{"job.batch/zonewise-cleanup"}
	const kinds = "deployments,jobs,services,secrets,leases,serviceaccounts,roles,rolebindings,poddisruptionbudgets," +
		"clusterroles,clusterrolebindings,mutatingwebhookconfigurations,validatingwebhookconfigurations"
	eventually(t, func() error {
		left := strings.Fields(run(t, "kubectl", "-n", "zonewise", "get", kinds, "-o", "name"))
		left = slices.DeleteFunc(left, func(name string) bool { return !strings.Contains(name, "zonewise") })
		if !slices.Equal(left, wanted) {
			return fmt.Errorf("%s are left instead of %s", left, wanted)
		}
		return nil
	})
}
