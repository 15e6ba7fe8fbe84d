// Package nodes tests the chart and the image under real kubelets. `make test-nodes` runs it.
//
// The tests need a cluster with nodes in zone-a, zone-b and zone-c, and these variables:
//
//	NODES_KUBECONFIG      the cluster
//	NODES_RELEASED_CHART  the chart of the latest release
//	NODES_KILL            optional: a command that ends the node that its argument names
//	NODES_PROXY_ZONE      optional: a command like cluster/proxy-zone
//	NODES_LOAD            optional: the pods' load in the test of the safe start, in percent
//	NODES_IMAGE, NODES_RELEASED_IMAGE, NODES_WORKLOAD_IMAGE  optional: other images than those of `make node-images`
package nodes

import (
	"strings"
	"testing"

	"zonewise.dev/nodes/kube"
)

func TestOnRealNodes(t *testing.T) {
	check(t, kube.UseNamedCluster())
	found := run(t, "kubectl", "get", "namespace", "zonewise", shop, "--ignore-not-found", "-o", "name")
	if found != "" {
		t.Fatalf("The tests delete the namespaces that they use, so they refuse a cluster that has %s. "+
			"After an interrupted run, use `helm -n zonewise uninstall zonewise`, and delete those namespaces.", strings.Fields(found))
	}
	tests := []struct {
		name string
		test func(*testing.T)
	}{
		{"quickstart", theQuickstartWorksAsPrinted},
		// TESTS is a pattern, so either word selects this test.
		{"recommend-candidate", thePrintedCommandsTakeTwoServicesThereAndBack},
		{"namespace", oneAnnotationPicksTheServicesOfANamespace},
		{"four-steps-podinfo", podinfoApp.theFourStepsSaveAndFailNoMoreRequests},
		{"four-steps-hotrod", hotrodApp.theFourStepsSaveAndFailNoMoreRequests},
		{"pools", poolsStayInZoneAfterOneRolloutOfTheirClients},
		{"workers", podsThatRunOutOfWorkersFailNoMoreRequests},
		{"safe-start", aBareOptInLosesNoRequest},
		{"unequal-pods", aStartEndsWithPodsThatDiffer},
		{"two-sizes", aStartEndsWithPodsOfTwoSizes},
		{"aged-connections", aStartEndsWithConnectionsOfLimitedAge},
		{"helm-test", helmTestSeesThatHintsAreFollowed},
		{"helm-test-ignored", helmTestWarnsIfKubeProxyLacksItsZone},
		{"helm-test-refused", helmTestSaysWhyItCannotTell},
		{"helm-test-blocked", helmTestLeavesNoServiceBehindAFirewall},
		{"kubelet-bytes", theKubeletsShowTheBytesThatTheClientsCount},
		{"dashboard", theDashboardFollowsTheLeaderThroughAPortForward},
		{"restart", aRollingRestartLosesNoHint},
		{"failed-rollout", checkWaitsInVainUntilTheRollback},
		{"upgrade", anUpgradeAndARollbackKeepWeightsAndCertificates},
		{"upgrade-step", eachVersionFinishesTheFirstStepOfTheOther},
		{"upgrade-net", theSafetyNetSurvivesAnUpgradeAndARollback},
		{"emergency", theEmergencyStopTakesTheHintsOutOfEffect},
		{"uninstall", anUninstallLeavesNoHintsAndNoObjects},
		// This test is the last, because its node stays dead.
		{"dead-node", anotherReplicaLeadsWhenTheLeadersNodeDies},
	}
	for _, it := range tests {
		t.Run(it.name, func(t *testing.T) {
			t.Cleanup(func() { removeAll(t) })
			it.test(t)
		})
	}
}
