package nodes

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const followed = `ok connections 40 of 40 connections from %s in %s followed the hints`

func helmTestSeesThatHintsAreFollowed(t *testing.T) {
	install(t, chart, currentImage())
	run(t, "kubectl", "label", "namespace", "zonewise", "pod-security.kubernetes.io/enforce=restricted")
	// The second run finds whatever the first has left.
	for range 2 {
		log := helmTest(t)
		mustMatch(t, log, "ok probe")
		mustMatch(t, log, fmt.Sprintf(followed, `\S+`, "zone-."))
	}

	node := nodeIn(t, "zone-c")
	commands := blocksOf(t, "docs/operations.md", "## Test another node")[0].lines
	log, err := newTerminal(t).run(strings.ReplaceAll(strings.Join(commands, " && "), "NODE", node))
	check(t, err)
	mustMatch(t, log, fmt.Sprintf(followed, node, "zone-c"))
	awaitNoTestService(t)
}

func helmTestWarnsIfKubeProxyLacksItsZone(t *testing.T) {
	proxyZone := os.Getenv("NODES_PROXY_ZONE")
	if proxyZone == "" {
		t.Skip("NODES_PROXY_ZONE names no command that takes the zone from a kube-proxy")
	}
	install(t, chart, currentImage())
	node := nodeIn(t, "zone-b")
	// One replica is the least that the test needs, and the host network gives it the address of a node.
	upgrade(t, "helmTest.nodeName="+node, "replicaCount=1", "hostNetwork=true", "ports.webhook=9443", "ports.metrics=9080")
	run(t, "zonewise", "check", "--wait", "--namespace", "zonewise")
	awaitPods(t, 1)

	t.Cleanup(func() { run(t, proxyZone, node, "known") })
	run(t, proxyZone, node, "unknown")
	mustMatch(t, helmTest(t), `warning connections only \d+ of 40 connections from `+node+` in zone-b followed the hints.{0,100} restart it on `+node)

	// This restarts kube-proxy, as the warning advises.
	run(t, proxyZone, node, "known")
	mustMatch(t, helmTest(t), fmt.Sprintf(followed, node, "zone-b"))
}

func helmTestSaysWhyItCannotTell(t *testing.T) {
	install(t, chart, currentImage())
	run(t, "kubectl", "-n", "zonewise", "create", "quota", "full", "--hard=services=1")
	run(t, "kubectl", "-n", "zonewise", "wait", "quota/full", "--for=jsonpath={.status.used.services}=1")
	mustMatch(t, helmTest(t), "warning connections not checked: .{0,200} exceeded quota")
	run(t, "kubectl", "-n", "zonewise", "delete", "quota", "full")

	// An existing account may lack the rules for the test's Service.
	t.Cleanup(func() { run(t, "kubectl", "delete", "clusterrole,clusterrolebinding", "tester", "--ignore-not-found") })
	run(t, "kubectl", "create", "clusterrole", "tester", "--verb=list", "--resource=nodes,endpointslices")
	run(t, "kubectl", "create", "clusterrolebinding", "tester", "--clusterrole=tester", "--serviceaccount=zonewise:default")
	upgrade(t, "helmTest.serviceAccountName=default")
	mustMatch(t, helmTest(t), "warning connections not checked: needs permission to create services")

	run(t, "kubectl", "-n", "zonewise", "create", "role", "tester", "--verb=create,delete", "--resource=services,endpointslices")
	run(t, "kubectl", "-n", "zonewise", "create", "rolebinding", "tester", "--role=tester", "--serviceaccount=zonewise:default")
	mustMatch(t, helmTest(t), fmt.Sprintf(followed, `\S+`, "zone-."))
}

func helmTestLeavesNoServiceBehindAFirewall(t *testing.T) {
	state := os.Getenv("NODES_STATE")
	if state == "" {
		t.Skip("only the nodes of with-nodes can be entered")
	}
	pid, err := os.ReadFile(state + "/node-b/pid")
	check(t, err)
	onNode := func(command ...string) {
		run(t, append([]string{"nsenter", "--target", strings.TrimSpace(string(pid)), "--net", "--mount"}, command...)...)
	}
	install(t, chart, currentImage(), "helmTest.nodeName=node-b")

	// The nodes enforce no NetworkPolicy, so this rule drops the packets that one would.
	onNode("nft", "add table ip firewall; add chain ip firewall pods { type filter hook forward priority 0; }; add rule ip firewall pods tcp dport 8080 drop")
	t.Cleanup(func() { onNode("nft", "delete table ip firewall") })
	mustMatch(t, helmTest(t), "warning connections not checked: no connection from node-b .{0,100} NetworkPolicy")

	// While the pod waits for an answer, it is killed, and can't delete its Service.
	helm := exec.Command("helm", "-n", "zonewise", "test", "zonewise")
	check(t, helm.Start())
	run(t, "kubectl", "-n", "zonewise", "wait", "endpointslice/zonewise-check", "--for=create", "--timeout", patience.String())
	const id = "{.status.containerStatuses[0].containerID}"
	run(t, "kubectl", "-n", "zonewise", "wait", "pod/zonewise-check", "--for=jsonpath="+id)
	container := run(t, "kubectl", "-n", "zonewise", "get", "pod/zonewise-check", "-o", "jsonpath="+id)
	onNode("ctr", "--namespace", "k8s.io", "task", "kill", "--signal", "KILL", strings.TrimPrefix(container, "containerd://"))
	if helm.Wait() == nil {
		t.Error("the test passed, although its pod was killed")
	}
	awaitNoTestService(t)
}

// helmTest returns the log of a test that has passed, once nothing but its pod is left.
func helmTest(t *testing.T) string {
	t.Helper()
	log := run(t, "helm", "-n", "zonewise", "test", "zonewise", "--logs")
	awaitNoTestService(t)
	return log
}

func awaitNoTestService(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		objects := run(t, "kubectl", "-n", "zonewise", "get", "services,endpointslices,serviceaccounts,roles", "-o", "name")
		if strings.Contains(objects, "check") {
			return fmt.Errorf("the test has left some of these:\n%s", objects)
		}
		return nil
	})
}

func upgrade(t *testing.T, values ...string) {
	t.Helper()
	run(t, "helm", "-n", "zonewise", "upgrade", "zonewise", chart, "--reuse-values", "--set", strings.Join(values, ","))
}

func nodeIn(t *testing.T, zone string) string {
	t.Helper()
	return run(t, "kubectl", "get", "nodes", "-l", "topology.kubernetes.io/zone="+zone, "-o", "jsonpath={.items[0].metadata.name}")
}

// mustMatch ignores how the log is wrapped and indented.
func mustMatch(t *testing.T, log, pattern string) {
	t.Helper()
	found := regexp.MustCompile(pattern).FindString(strings.Join(strings.Fields(log), " "))
	if found == "" {
		t.Fatalf("the log lacks %q:\n%s", pattern, log)
	}
	t.Log(found)
}
