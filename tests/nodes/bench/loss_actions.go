package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
)

// lastNode is the only node of the last zone. The API server reaches webhooks through the first.
const lastNode = "node-c"

// loseFirstPod scales a Deployment in by one pod of the first zone, so that no replacement ends the overload.
func (h *harmRun) loseFirstPod(service string) (string, error) {
	ready, err := h.readyPods(service, "2/2/2")
	if err != nil {
		return "", err
	}
	lost := ready[0].TargetRef.Name
	if _, err := kube.Run("kubectl", "-n", namespace, "annotate", "pod", lost, "controller.kubernetes.io/pod-deletion-cost=-1"); err != nil {
		return "", err
	}
	if _, err := kube.Run("kubectl", "-n", namespace, "scale", "deployment/"+service, "--replicas", fmt.Sprint(harmPods-1)); err != nil {
		return "", err
	}
	return "the pods went from 2/2/2 to 1/2/2", h.awaitReadyPods(service, "1/2/2", zoneLoss)
}

// loseLastZone returns when Kubernetes has marked the dead pods of a Service.
func (h *harmRun) loseLastZone(service string) (string, error) {
	if _, err := h.readyPods(service, "2/2/2"); err != nil {
		return "", err
	}
	node, err := h.darkenZone()
	if err != nil {
		return "", err
	}
	if err := h.awaitReadyPods(service, "2/2/0", lossSeconds); err != nil {
		return "", err
	}
	return fmt.Sprintf("a dead pod stayed ready for %.0f s on the NotReady node, which had %d of zonewise's replicas",
		time.Since(node.notReadySince).Seconds(), node.replicas), nil
}

// awaitReadyPods gives up at a second of the scenes, because a row shows nothing that happens after its end.
func (h *harmRun) awaitReadyPods(service, wanted string, until int) error {
	return kube.Eventually(h.timeUntil(until), func() error {
		_, err := h.readyPods(service, wanted)
		return err
	})
}

type deadNode struct {
	notReadySince time.Time
	// replicas counts the pods of zonewise that died with the node.
	replicas int
}

// endLastNode returns when Kubernetes has noticed the node's death.
func (h *harmRun) endLastNode() (deadNode, error) {
	kill := os.Getenv("NODES_KILL")
	if kill == "" {
		return deadNode{}, errors.New("NODES_KILL names no program that ends a node: use `make bench-nodes`")
	}
	var replicas kube.List[struct{}]
	if err := h.proxy.Get("/api/v1/namespaces/zonewise/pods?fieldSelector=spec.nodeName="+lastNode, &replicas); err != nil {
		return deadNode{}, err
	}
	<-h.lastZoneIsRead
	if _, err := kube.Run(kill, lastNode); err != nil {
		return deadNode{}, err
	}
	// The other pods come after the node's death, because its kubelet would start them.
	if err := addOtherPods(); err != nil {
		return deadNode{}, err
	}
	if h.checkNodeIsUnreachable() == nil {
		return deadNode{}, fmt.Errorf("%s was NotReady before it had its %d other pods: the machine was too busy", lastNode, otherPods)
	}
	err := kube.Eventually(2*time.Minute, h.checkNodeIsUnreachable)
	return deadNode{notReadySince: time.Now(), replicas: len(replicas.Items)}, err
}

func (h *harmRun) checkNodeIsUnreachable() error {
	var node struct {
		Status struct {
			Conditions []struct{ Type, Status string }
		}
	}
	if err := h.proxy.Get("/api/v1/nodes/"+lastNode, &node); err != nil {
		return err
	}
	for _, condition := range node.Status.Conditions {
		if condition.Type == "Ready" && condition.Status == "Unknown" {
			return nil
		}
	}
	return fmt.Errorf("Kubernetes has not noticed the death of %s", lastNode)
}

// addOtherPods binds ready Pod objects to the last node. They belong to no Service.
func addOtherPods() error {
	var manifests strings.Builder
	for index := range otherPods {
		fmt.Fprintf(&manifests, `---
apiVersion: v1
kind: Pod
metadata: {name: other-%d, namespace: default}
spec: {nodeName: %s, automountServiceAccountToken: false, containers: [{name: other, image: %q}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
`, index, lastNode, kube.WorkloadImage())
	}
	if _, err := kube.Pipe(manifests.String(), "kubectl", "create", "--validate=false", "-f", "-"); err != nil {
		return err
	}
	// The API server drops the status of a new object.
	_, err := kube.Pipe(manifests.String(), "kubectl", "apply", "--validate=false", "--server-side", "--subresource=status", "-f", "-")
	return err
}
