package nodes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

const (
	podsPerTier = 6
	// manyClients in each zone give a pod about 100 connections, so chance moves its load by a tenth.
	manyClients = 200
)

// tier is a Deployment of a real application, with its Service.
type tier struct {
	name        string
	annotations string
	portName    string
	port        int
	image       string
	// args can name a tier's cluster IP as ${NAME}, because the nodes have no cluster DNS.
	args string
	// probePath is that of an httpGet readiness probe, if the pods have one.
	probePath string
	// limits is the content of the pods' resources.limits.
	limits string
}

func (it tier) service() string {
	return fmt.Sprintf(`---
apiVersion: v1
kind: Service
metadata: {name: %[1]s, annotations: {%[4]s}}
spec: {selector: {app: %[1]s}, ports: [{name: %[2]s, port: %[3]d}]}
`, it.name, it.portName, it.port, it.annotations)
}

// deployment records no traces. HotROD exits at once on SIGTERM, so the preStop hook gives
// kube-proxy the time to drop the pod.
func (it tier) deployment(clusterIPs map[string]string) string {
	args := os.Expand(it.args, func(name string) string { return clusterIPs[name] })
	probe := "null"
	if it.probePath != "" {
		probe = fmt.Sprintf("{httpGet: {path: %q, port: %d}}", it.probePath, it.port)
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
        - name: server
          image: registry.example.com/%[3]s:1
          args: [%[4]s]
          env: [{name: OTEL_TRACES_SAMPLER, value: always_off}]
          resources: {requests: {cpu: 100m}, limits: {%[5]s}}
          startupProbe: {tcpSocket: {port: %[6]d}, periodSeconds: 1, failureThreshold: 60}
          readinessProbe: %[7]s
          lifecycle: {preStop: {sleep: {seconds: %.0[8]f}}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {matchLabels: {app: %[1]s}}
          matchLabelKeys: [pod-template-hash]
`, it.name, podsPerTier, it.image, args, it.limits, it.port, probe, proxyDelay.Seconds())
}

// entrance is a tier that the clients of each zone call, with Go's default pools.
type entrance struct {
	tier tier
	from rates
	page control.Page
	// clients and timeout are those of control.Stream.
	clients int
	timeout time.Duration
}

// application is some tiers in the namespace shop, under the requests of a client in each zone.
type application struct {
	entrances  []entrance
	clusterIPs map[string]string
	proxy      *kube.Proxy
	start      time.Time
	// unread is the first period of the clients' schedule that no observation covers.
	unread int
}

// startApplication returns when the requests have begun, without hints.
func startApplication(t *testing.T, tiers []tier, entrances ...entrance) *application {
	t.Helper()
	if os.Getenv("NODES_STATE") == "" {
		t.Skip("only the nodes of with-nodes can be entered")
	}
	var services, pods string
	for _, tier := range tiers {
		services += tier.service()
	}
	create(t, services)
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
	app := &application{entrances: entrances, clusterIPs: clusterIPs, proxy: proxy}
	time.Sleep(proxyDelay)
	app.restartClients(t)
	return app
}

// restartClients gives the clients new pools, as a rollout would, and drops the requests that no
// observation covers. Entrances with equal rates get their requests at the same moments.
func (it *application) restartClients(t *testing.T) {
	t.Helper()
	it.start, it.unread = time.Now().Add(time.Second), 0
	for index, zone := range zones {
		schedule := control.Schedule{Start: it.start, Seed: uint64(index), Streams: map[string]control.Stream{}}
		for _, entrance := range it.entrances {
			schedule.Streams[entrance.tier.name] = control.Stream{
				Address:    fmt.Sprintf("%s:%d", it.clusterIPs[entrance.tier.name], entrance.tier.port),
				UsesGoHTTP: true,
				Clients:    entrance.clients,
				Page:       entrance.page,
				Timeout:    entrance.timeout,
				Rates:      slices.Repeat([]float64{entrance.from[zone]}, int(time.Hour/control.Period)),
			}
		}
		check(t, it.proxy.Call(shop, "client-"+zone, control.SchedulePath, schedule, &struct{}{}))
	}
	time.Sleep(time.Until(it.start))
}

// observation is what the nodes and the clients have counted in some time.
type observation struct {
	bytes byteCounts
	// outcomes has an entry for each entrance.
	outcomes map[string]outcome
}

// outcome is what became of the requests to one entrance.
type outcome struct {
	// failures counts the failed requests by their message, except for the simulated ones.
	failures  map[string]int
	simulated int
	// latencies has the milliseconds of each good answer, in rising order.
	latencies []int
}

func (it *outcome) add(result control.Result) {
	for message, count := range result.Messages {
		if strings.HasSuffix(message, simulatedError) {
			it.simulated += count
		} else {
			it.failures[message] += count
		}
	}
	if result.Timeouts > 0 {
		it.failures["no answer in time"] += result.Timeouts
	}
	for milliseconds, answers := range result.Latencies {
		it.latencies = append(it.latencies, slices.Repeat([]int{milliseconds}, answers)...)
	}
}

func (it outcome) failed() int {
	return it.failedWith("")
}

// failedWith counts the failures whose message has this text.
func (it outcome) failedWith(text string) int {
	sum := 0
	for message, count := range it.failures {
		if strings.Contains(message, text) {
			sum += count
		}
	}
	return sum
}

func (it outcome) requests() int {
	return len(it.latencies) + it.failed() + it.simulated
}

func (it outcome) percentile(percent int) int {
	return it.latencies[(len(it.latencies)-1)*percent/100]
}

// observe waits for the end of the schedule's current period, and returns what has happened since the last call.
func (it *application) observe(t *testing.T, period string) observation {
	t.Helper()
	end := int(time.Since(it.start)/control.Period) + 1
	time.Sleep(time.Until(it.start.Add(time.Duration(end) * control.Period)))
	seen := observation{bytes: takeBytes(t), outcomes: map[string]outcome{}}
	for name := range it.clusterIPs {
		if seen.bytes[name].all == 0 {
			t.Fatalf("the nodes have counted no bytes for %s: %v", name, seen.bytes)
		}
	}
	var all []control.Results
	for ; it.unread < end; it.unread++ {
		for _, zone := range zones {
			var results control.Results
			check(t, it.proxy.Call(shop, "client-"+zone, control.ResultsPath, it.unread, &results))
			all = append(all, results)
		}
	}
	for _, entrance := range it.entrances {
		name := entrance.tier.name
		sum := outcome{failures: map[string]int{}}
		for _, results := range all {
			sum.add(results[name])
		}
		slices.Sort(sum.latencies)
		if len(sum.latencies) == 0 {
			t.Fatalf("%s: %s has answered no request: %v", period, name, sum.failures)
		}
		t.Logf("%s: %s got %d requests, with a p99 of %d ms, and %d failed %v",
			period, name, sum.requests(), sum.percentile(99), sum.failed(), sum.failures)
		seen.outcomes[name] = sum
	}
	return seen
}

// awaitStarts logs each step of some safe starts, until all have ended.
func awaitStarts(t *testing.T, services ...string) {
	t.Helper()
	began := time.Now()
	tunings := map[string]string{}
	for time.Since(began) < narrowingTime {
		time.Sleep(startWindow)
		ended := 0
		for _, service := range services {
			tuning := storedTuning(t, service)
			if tuning != tunings[service] {
				t.Logf("after %s: %s has the hints %s, and the tuning %q",
					time.Since(began).Round(time.Second), service, kube.Hints(endpointsOf(t, service)), tuning)
			}
			tunings[service] = tuning
			if tuning != "" && !strings.Contains(tuning, "skip=") && !strings.Contains(tuning, "cause=start") {
				ended++
			}
		}
		if ended == len(services) {
			return
		}
	}
	t.Errorf("not all starts have ended within %s: %q", narrowingTime, tunings)
}

// rollOut replaces the pods of one tier after the other.
func rollOut(t *testing.T, tiers ...tier) {
	t.Helper()
	for _, tier := range tiers {
		run(t, "kubectl", "-n", shop, "rollout", "restart", "deployment/"+tier.name)
		run(t, "kubectl", "-n", shop, "rollout", "status", "deployment/"+tier.name, "--timeout", patience.String())
		awaitPodsOfTier(t, tier.name, podsPerTier)
	}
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
