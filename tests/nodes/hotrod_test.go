package nodes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// tier is a Deployment of HotROD with its Service.
type tier struct {
	name     string
	portName string
	port     int
}

// For each request, frontend calls customer and driver once, and route ten times. Only driver speaks gRPC.
var tiers = []tier{{"frontend", "http", 8080}, {"customer", "http", 8081}, {"driver", "main", 8082}, {"route", "http", 8083}}

const (
	podsPerTier = 6
	// dispatchRate is the requests a second that each zone sends to frontend.
	dispatchRate = 4
)

// If a call to route fails, frontend answers "null" with the status 200. So the clients look for the driver's name.
var dispatchPage = control.Page{Path: "/dispatch?customer=123", Text: `"Driver":"T`}

// simulatedError is a fault that the demo has on purpose, and that no flag turns off. Each fifth call of a driver pod to its mock of Redis
// fails. If requests overlap in the pod, one of them can get three such calls in a row, and gives up.
const simulatedError = "redis timeout"

func (it tier) service() string {
	return fmt.Sprintf(`---
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec: {selector: {app: %[1]s}, ports: [{name: %[2]s, port: %[3]d}]}
`, it.name, it.portName, it.port)
}

// deployment leaves HotROD's defaults, with two exceptions. It records and sends no trace. And it lacks the lock that the demo
// has as a fault to find, which limits a pod of customer to three requests a second.
//
// HotROD exits at once on SIGTERM, so the preStop hook gives kube-proxy the time to drop the pod.
func (it tier) deployment(clusterIPs map[string]string) string {
	arguments := []string{it.name, "--otel-exporter=stdout", "--fix-disable-db-conn-mutex"}
	if it.name == "frontend" {
		for _, callee := range tiers[1:] {
			arguments = append(arguments, fmt.Sprintf("--%s-service-hostname=%s", callee.name, clusterIPs[callee.name]))
		}
	}
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      automountServiceAccountToken: false
      containers:
        - name: hotrod
          image: registry.example.com/hotrod:1
          args: [%[3]s]
          env: [{name: OTEL_TRACES_SAMPLER, value: always_off}]
          resources: {requests: {cpu: 100m}}
          startupProbe: {tcpSocket: {port: %[4]d}, periodSeconds: 1, failureThreshold: 60}
          lifecycle: {preStop: {sleep: {seconds: %.0[5]f}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: %[1]s}}
          matchLabelKeys: [pod-template-hash]
`, it.name, podsPerTier, strings.Join(arguments, ", "), it.port, proxyDelay.Seconds())
}

// hotrod is HotROD in the namespace shop, under the requests of a client in each zone.
type hotrod struct {
	proxy *kube.Proxy
	start time.Time
	// unread is the first period of the clients' schedule that no observation covers.
	unread int
}

// startHotrod returns when the requests have begun, without hints. Each call sends them at the same moments.
func startHotrod(t *testing.T) *hotrod {
	t.Helper()
	var services, pods string
	for _, tier := range tiers {
		services += tier.service()
	}
	create(t, services)
	// The nodes have no cluster DNS.
	clusterIPs := map[string]string{}
	for _, tier := range tiers {
		clusterIPs[tier.name] = run(t, "kubectl", "-n", shop, "get", "service", tier.name, "-o", "jsonpath={.spec.clusterIP}")
	}
	for _, tier := range tiers {
		pods += tier.deployment(clusterIPs)
	}
	for _, zone := range zones {
		pods += kube.Client(zone)
	}
	create(t, pods)
	for _, tier := range tiers {
		awaitHints(t, tier.name, unhinted)
	}
	run(t, "kubectl", "-n", shop, "wait", "--for", "condition=Ready", "pod", "-l", "role=client", "--timeout", patience.String())
	startCountingBytes(t, clusterIPs)

	proxy, err := kube.StartProxy()
	check(t, err)
	t.Cleanup(proxy.Stop)
	app := &hotrod{proxy: proxy, start: time.Now().Add(proxyDelay)}
	stream := control.Stream{
		Address:    fmt.Sprintf("%s:%d", clusterIPs["frontend"], tiers[0].port),
		UsesGoHTTP: true,
		Page:       dispatchPage,
		Rates:      slices.Repeat([]float64{dispatchRate}, int(time.Hour/control.Period)),
	}
	for index, zone := range zones {
		schedule := control.Schedule{Start: app.start, Seed: uint64(index), Streams: map[string]control.Stream{"frontend": stream}}
		check(t, proxy.Call(shop, "client-"+zone, control.SchedulePath, schedule, &struct{}{}))
	}
	time.Sleep(time.Until(app.start))
	return app
}

// observation is what the nodes and the clients have counted in some time.
type observation struct {
	bytes byteCounts
	// failures counts the failed requests by their message, except for the simulated ones.
	failures  map[string]int
	simulated int
	// latencies has the milliseconds of each good answer, in rising order.
	latencies []int
}

func (it *observation) add(result control.Result) {
	for message, count := range result.Messages {
		if strings.HasSuffix(message, simulatedError) {
			it.simulated += count
		} else {
			it.failures[message] += count
		}
	}
	if result.Timeouts > 0 {
		it.failures["no answer within "+control.Timeout.String()] += result.Timeouts
	}
	for milliseconds, answers := range result.Latencies {
		it.latencies = append(it.latencies, slices.Repeat([]int{milliseconds}, answers)...)
	}
}

func (it observation) failed() int {
	sum := 0
	for _, count := range it.failures {
		sum += count
	}
	return sum
}

func (it observation) requests() int {
	return len(it.latencies) + it.failed() + it.simulated
}

func (it observation) percentile(percent int) int {
	return it.latencies[(len(it.latencies)-1)*percent/100]
}

// observe waits for the end of the schedule's current period, and returns what has happened since the last call.
func (it *hotrod) observe(t *testing.T) observation {
	t.Helper()
	end := int(time.Since(it.start)/control.Period) + 1
	time.Sleep(time.Until(it.start.Add(time.Duration(end) * control.Period)))
	seen := observation{bytes: takeBytes(t), failures: map[string]int{}}
	for ; it.unread < end; it.unread++ {
		for _, zone := range zones {
			var results control.Results
			check(t, it.proxy.Call(shop, "client-"+zone, control.ResultsPath, it.unread, &results))
			seen.add(results["frontend"])
		}
	}
	slices.Sort(seen.latencies)
	if len(seen.latencies) == 0 {
		t.Fatalf("HotROD has answered no request: %v", seen.failures)
	}
	if counted := slices.Collect(maps.Values(seen.bytes)); slices.Contains(counted, byteCount{}) || len(counted) != len(tiers) {
		t.Fatalf("the nodes have not counted bytes for each tier: %v", seen.bytes)
	}
	return seen
}

// rollOutEachTier replaces the pods of one tier after the other.
func rollOutEachTier(t *testing.T) {
	t.Helper()
	for _, tier := range tiers {
		run(t, "kubectl", "-n", shop, "rollout", "restart", "deployment/"+tier.name)
		run(t, "kubectl", "-n", shop, "rollout", "status", "deployment/"+tier.name, "--timeout", patience.String())
		awaitPodsOfTier(t, tier.name, podsPerTier)
	}
}

// loseAPodOfRoute takes a pod of zone-a from the tier with the most requests. No other pod replaces it.
func loseAPodOfRoute(t *testing.T) {
	t.Helper()
	lost := endpointsOf(t, "route")[0].TargetRef.Name
	run(t, "kubectl", "-n", shop, "annotate", "pod", lost, "controller.kubernetes.io/pod-deletion-cost=-1")
	run(t, "kubectl", "-n", shop, "scale", "deployment/route", "--replicas", fmt.Sprint(podsPerTier-1))
	awaitPodsOfTier(t, "route", podsPerTier-1)
}

// awaitPodsOfTier also counts the pods that terminate, because they still have connections.
func awaitPodsOfTier(t *testing.T, name string, count int) {
	t.Helper()
	eventually(t, func() error {
		if pods := strings.Fields(run(t, "kubectl", "-n", shop, "get", "pods", "-l", "app="+name, "-o", "name")); len(pods) != count {
			return fmt.Errorf("%s has the pods %s instead of %d", name, pods, count)
		}
		return nil
	})
}
