package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// withoutSpot is the label of the nodes that take no further pod of a scene with isOnSpot. A cordon would also keep out
// the pods of other scenes.
const withoutSpot = "without-spot"

// manifests returns the Service and its Deployment. The pods of each revision spread over the zones by themselves, so a
// rollout leaves two in each.
func (s scene) manifests() string {
	limits := fmt.Sprintf("{cpu: %dm}", s.request())
	if s.hasNoLimit {
		limits = "{}"
	}
	autoscaler := ""
	if s.isAutoscaled {
		limits = fmt.Sprintf("{cpu: %dm}", burstableLimit*s.request())
		autoscaler = s.autoscaler(autoscalerTarget)
	}
	affinity := "{}"
	if s.isOnSpot {
		terms := "[{matchExpressions: [{key: " + withoutSpot + ", operator: DoesNotExist}]}]"
		affinity = "{nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: " + terms + "}}}"
	}
	strategy := "{rollingUpdate: {maxSurge: 3, maxUnavailable: 0}}"
	if s.hasDefaultStrategy {
		strategy = "{}"
	}
	args := fmt.Sprintf("server, -cost=%s, -warm-up=%s", requestCost, warmUpCost)
	probe := "httpGet"
	if s.channels > 0 {
		args += fmt.Sprintf(", -grpc, -max-age=%s", s.maxAge)
		probe = "grpc"
	}
	return s.manifest(s.name) + autoscaler + fmt.Sprintf(`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  strategy: %[10]s
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      automountServiceAccountToken: false
      affinity: %[9]s
      containers:
        - name: server
          image: %[3]q
          args: [%[4]s]
          resources: {requests: {cpu: %[6]dm}, limits: %[7]s}
          readinessProbe: {%[5]s: {port: %[8]d}, periodSeconds: 10, timeoutSeconds: 1, failureThreshold: 3}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: %[1]s}}
          matchLabelKeys: [pod-template-hash]
`, s.name, s.pods, kube.WorkloadImage(), args, probe, s.request(), limits, control.RequestPort, affinity, strategy)
}

// endSpotCapacity leaves only the first zone for the replacements of lost pods. Running pods stay, and the spread
// constraint counts only the nodes that a pod's affinity allows.
func endSpotCapacity() error {
	_, err := kube.Run("kubectl", "label", "nodes", "--overwrite", "-l", "topology.kubernetes.io/zone!="+zones[0], withoutSpot+"=true")
	return err
}

// losePod deletes a pod of the last zone, and returns when its replacement is ready in the first.
func (h *harmRun) losePod(service string) (string, error) {
	ready, err := h.readyPods(service, "2/2/2")
	if err != nil {
		return "", err
	}
	lost := ready[len(ready)-1].TargetRef.Name
	if _, err := kube.Run("kubectl", "-n", namespace, "delete", "pod", lost, "--wait=false"); err != nil {
		return "", err
	}
	err = kube.Eventually(2*time.Minute, func() error {
		slices, err := readSlices(h.proxy)
		if err != nil {
			return err
		}
		return isReplaced(kube.Endpoints(slices, service))
	})
	return "the pods went from 2/2/2 to 3/2/1", err
}

// readyPods fails unless each zone has the wanted number of ready pods, as in "2/2/2".
func (h *harmRun) readyPods(service, wanted string) ([]kube.Endpoint, error) {
	slices, err := readSlices(h.proxy)
	if err != nil {
		return nil, err
	}
	ready := kube.Ready(slices, service)
	if found := podsByZone(ready); found != wanted {
		return nil, fmt.Errorf("the ready pods are %s, not %s", found, wanted)
	}
	return ready, nil
}

// isReplaced accepts an unready pod in the last zone, because an overload there can fail its probes.
func isReplaced(endpoints []kube.Endpoint) error {
	if found := podsByZone(endpoints); found != "3/2/1" {
		return fmt.Errorf("the pods are %s after the loss, not 3/2/1", found)
	}
	for _, endpoint := range endpoints {
		if endpoint.Zone == zones[0] && !endpoint.Conditions.Ready {
			return fmt.Errorf("%s is not ready", endpoint.TargetRef.Name)
		}
	}
	return nil
}

// podsByZone counts the endpoints of each zone, as in "3/2/1".
func podsByZone(endpoints []kube.Endpoint) string {
	counts := map[string]int{}
	for _, endpoint := range endpoints {
		counts[endpoint.Zone]++
	}
	var texts []string
	for _, zone := range zones {
		texts = append(texts, fmt.Sprint(counts[zone]))
	}
	return strings.Join(texts, "/")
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
	slices, err := readSlices(h.proxy)
	if err != nil {
		return "", err
	}
	ready := kube.Ready(slices, service)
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
