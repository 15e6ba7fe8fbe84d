package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// manifests returns the Service and its Deployment. The pods of each revision spread over the zones by themselves, so a
// rollout leaves two in each.
func (s scene) manifests() string {
	limits := fmt.Sprintf("{cpu: %dm}", podMillicores)
	if s.hasNoLimit {
		limits = "{}"
	}
	return s.manifest(s.name) + fmt.Sprintf(`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  strategy: {rollingUpdate: {maxSurge: 3, maxUnavailable: 0}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      automountServiceAccountToken: false
      containers:
        - name: server
          image: %[3]q
          args: [server, -cost=%[4]s, -warm-up=%[5]s]
          resources: {requests: {cpu: %[6]dm}, limits: %[7]s}
          readinessProbe: {httpGet: {port: %[8]d}, periodSeconds: 10, timeoutSeconds: 1, failureThreshold: 3}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: %[1]s}}
          matchLabelKeys: [pod-template-hash]
`, s.name, s.pods, kube.WorkloadImage(), requestCost, warmUpCost, podMillicores, limits, control.RequestPort)
}

func (h *harmRun) rollOut(service string) (string, error) {
	if _, err := kube.Run("kubectl", "-n", namespace, "rollout", "restart", "deployment/"+service); err != nil {
		return "", err
	}
	_, err := kube.Run("kubectl", "-n", namespace, "rollout", "status", "deployment/"+service, "--timeout", "5m")
	return "complete", err
}

// setSafeSpread does what a user does who follows the advice of explain.
func (h *harmRun) setSafeSpread(service string) (string, error) {
	spread := h.spread
	if spread == "" {
		report := h.files.keep("raw/spread-explain.json", "zonewise", "explain", "--live", "-n", namespace, service, "-o", "json")
		var err error
		if spread, err = safeSpread(report); err != nil {
			return "", err
		}
	}
	annotation := "zonewise.dev/spread=" + spread
	_, err := kube.Run("kubectl", "-n", namespace, "annotate", "service", service, annotation)
	return "`" + annotation + "`", err
}

// safeSpread reads the least spread at which no move can make a pod busy from the JSON of explain.
func safeSpread(text string) (string, error) {
	var report struct {
		Services []struct {
			Spread struct{ Safe struct{ Percent int } }
		}
	}
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		return "", fmt.Errorf("the output of explain: %w", err)
	}
	if len(report.Services) != 1 || report.Services[0].Spread.Safe.Percent == 0 {
		return "", errors.New("explain gives no safe spread; name one with -spread")
	}
	return fmt.Sprint(report.Services[0].Spread.Safe.Percent, "%"), nil
}

func (h *harmRun) replacePodWithoutZonewise(service string) (string, error) {
	if err := h.stopZonewise(); err != nil {
		return "", err
	}
	slices, err := kube.Get[kube.List[kube.Slice]]("-n", namespace, "endpointslices")
	if err != nil {
		return "", err
	}
	ready := kube.Ready(slices.Items, service)
	if len(ready) == 0 {
		return "", errors.New("no pod is ready")
	}
	last := ready[len(ready)-1]
	_, err = kube.Run("kubectl", "-n", namespace, "delete", "pod", last.TargetRef.Name, "--wait=false")
	return "zonewise has ended, and a pod in " + last.Zone + " is deleted", err
}

// stopReplicas returns when the last replica has ended. Their logs end with them, so it keeps those first.
func (h *harmRun) stopReplicas() error {
	h.files.keepReplicaLogs()
	if _, err := kube.Run("kubectl", "-n", "zonewise", "scale", "deployment/zonewise", "--replicas", "0"); err != nil {
		return err
	}
	return kube.Eventually(2*time.Minute, func() error {
		var pods kube.List[struct{}]
		if err := h.proxy.Get("/api/v1/namespaces/zonewise/pods?labelSelector=pod-template-hash", &pods); err != nil {
			return err
		}
		if len(pods.Items) > 0 {
			return fmt.Errorf("zonewise still has %d pods", len(pods.Items))
		}
		return nil
	})
}
