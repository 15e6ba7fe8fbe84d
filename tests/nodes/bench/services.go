package main

import (
	"fmt"
	"time"

	"zonewise.dev/nodes/kube"
)

// withoutZonewise is the label that keeps the webhook away from a Service.
const withoutZonewise = "without-zonewise"

// forever is a lifetime, in windows, that no run reaches.
const forever = 100_000

// service is one case of the benchmark.
type service struct {
	name  string
	title string
	// annotations and distribution select the router.
	annotations  string
	distribution string
	// Kubernetes' own routers ignore the load. So in the part balance, their Services share pods that do no work.
	isKubernetes bool
	// lifetime is the number of windows for which clients use a connection. With 0, each request has its own.
	lifetime     int
	pods         int
	isMostlyIdle bool
	isAutoscaled bool
	// Even clients ignore the phases, and send a third of the first phase's requests from each zone.
	hasEvenClients bool
	// isDrawn gives the Service a panel in the chart.
	isDrawn bool
}

var allServices = []service{
	{name: "no-hints", title: "no hints", pods: 6, isKubernetes: true, isDrawn: true},
	{name: "auto", title: "Kubernetes' Auto", pods: 6, isKubernetes: true, annotations: "service.kubernetes.io/topology-mode: Auto"},
	{name: "same-zone", title: "PreferSameZone", pods: 6, isKubernetes: true, distribution: "PreferSameZone", isDrawn: true},
	{name: "by-cpu", title: "Overlap by the nodes' CPU alone", pods: 6, annotations: kube.Overlap + ", zonewise.dev/weights-from: capacity"},
	{name: "new", title: "Overlap, new connections", pods: 6, annotations: kube.Overlap, isDrawn: true},
	{name: "threshold-50", title: "Overlap, new connections, threshold 50 %", pods: 6, annotations: kube.Overlap + ", zonewise.dev/overload-threshold: '50%'"},
	{name: "threshold-100", title: "Overlap, new connections, threshold 100 %", pods: 6, annotations: kube.Overlap + ", zonewise.dev/overload-threshold: '100%'"},
	{name: "pool-1m", title: "Overlap, pools of one minute", pods: 6, annotations: kube.Overlap, lifetime: 1, isDrawn: true},
	{name: "pool-5m", title: "Overlap, pools of five minutes", pods: 6, annotations: kube.Overlap, lifetime: 5, isDrawn: true},
	{name: "forever", title: "Overlap, connections never closed", pods: 6, annotations: kube.Overlap, lifetime: forever, isDrawn: true},
	{name: "autoscaled", title: "Overlap, with an autoscaler", pods: 6, annotations: kube.Overlap, isAutoscaled: true},
	{name: "idle-even", title: "Overlap, idle pods, even clients", pods: 6, annotations: kube.Overlap, lifetime: 1, isMostlyIdle: true, hasEvenClients: true},
	{name: "idle-uneven", title: "Overlap, idle pods", pods: 6, annotations: kube.Overlap, lifetime: 1, isMostlyIdle: true},
	{name: "even-443", title: "Overlap, 4/4/3 pods, even clients", pods: 11, annotations: kube.Overlap, hasEvenClients: true},
}

// deployment names the pods of the Service.
func (s service) deployment() string {
	if s.isKubernetes {
		return "shared"
	}
	return s.name
}

// cost is the CPU time of a request. In the first phase, an average pod of any Service then uses the same millicores.
func (s service) cost(o options) time.Duration {
	if s.isKubernetes {
		return 0
	}
	millicores := o.millicores * float64(s.pods)
	if s.isMostlyIdle {
		millicores *= 1 - o.idleShare
	}
	return time.Duration(millicores / o.demands[0].total() * float64(time.Millisecond)).Round(time.Microsecond)
}

// manifest returns the Service itself, which selects the pods of a Deployment.
func (s service) manifest(deployment string) string {
	labels := ""
	if s.isKubernetes {
		labels = withoutZonewise + `: "true"`
	}
	distribution := "null"
	if s.distribution != "" {
		distribution = s.distribution
	}
	return fmt.Sprintf(`---
apiVersion: v1
kind: Service
metadata: {name: %s, labels: {%s}, annotations: {%s}}
spec: {selector: {app: %s}, ports: [{port: 80, targetPort: 8080}], trafficDistribution: %s}
`, s.name, labels, s.annotations, deployment, distribution)
}

func (s service) manifests(o options) string {
	manifests := kube.Servers(s.deployment(), s.pods, s.cost(o)) + s.manifest(s.deployment())
	if s.isAutoscaled {
		// The autoscaler rounds each pod's millicores up. With one more as its target, it acts only when the requests grow.
		manifests += s.autoscaler(fmt.Sprintf("{type: AverageValue, averageValue: %dm}", int(o.millicores)+1))
	}
	return manifests
}

// autoscaler returns a HorizontalPodAutoscaler with a target for the CPU. It can double the pods.
func (s service) autoscaler(target string) string {
	return fmt.Sprintf(`---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: %[1]s}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: %[1]s}
  minReplicas: %[2]d
  maxReplicas: %[3]d
  metrics: [{type: Resource, resource: {name: cpu, target: %[4]s}}]
`, s.name, s.pods, 2*s.pods, target)
}
