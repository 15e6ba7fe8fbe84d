package nodes

import (
	"fmt"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// Hints of six pods, as kube.Hints shows them.
const (
	inZone   = "a:a,a b:b,b c:c,c"
	unhinted = "a:-,- b:-,- c:-,-"
)

// create applies manifests in the namespace shop.
func create(t *testing.T, manifests string) {
	t.Helper()
	// A pod is refused until its namespace has the default ServiceAccount.
	eventually(t, func() error {
		return kube.Apply(shop, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"+manifests)
	})
}

// createWeb starts six servers, and a client in each zone.
func createWeb(t *testing.T, cost time.Duration) {
	t.Helper()
	manifests := kube.Servers("web", 6, cost)
	for _, zone := range zones {
		manifests += kube.Client(zone)
	}
	create(t, manifests)
	awaitWeb(t)
}

// awaitWeb waits until the servers and the clients are ready.
func awaitWeb(t *testing.T) {
	t.Helper()
	run(t, "kubectl", "-n", shop, "rollout", "status", "deployment/web", "--timeout", patience.String())
	run(t, "kubectl", "-n", shop, "wait", "--for", "condition=Ready", "pod", "-l", "role=client", "--timeout", patience.String())
}

// createService selects the servers of createWeb.
func createService(t *testing.T, name, annotations string) {
	t.Helper()
	create(t, serviceManifest(name, "web", annotations))
}

func serviceManifest(name, app, annotations string) string {
	return fmt.Sprintf(`---
apiVersion: v1
kind: Service
metadata: {name: %s, annotations: {%s}}
spec: {selector: {app: %s}, ports: [{port: 80, targetPort: 8080, appProtocol: http}]}
`, name, annotations, app)
}

func addressOf(t *testing.T, service string) string {
	t.Helper()
	return run(t, "kubectl", "-n", shop, "get", "service", service, "-o", "jsonpath={.spec.clusterIP}:80")
}

func slicesOf(t *testing.T, service string) []kube.Slice {
	t.Helper()
	list, err := kube.Get[kube.List[kube.Slice]]("-n", shop, "endpointslices", "-l", "kubernetes.io/service-name="+service)
	check(t, err)
	return list.Items
}

func endpointsOf(t *testing.T, service string) []kube.Endpoint {
	t.Helper()
	return kube.Ready(slicesOf(t, service), service)
}

func awaitHints(t *testing.T, service, wanted string) {
	t.Helper()
	eventually(t, func() error { return hasHints(t, service, wanted) })
}

func hasHints(t *testing.T, service, wanted string) error {
	if hints := kube.Hints(endpointsOf(t, service)); hints != wanted {
		return fmt.Errorf("%s has the hints %q instead of %q", service, hints, wanted)
	}
	return nil
}

// serving counts the endpoints whose hints name a zone.
func serving(endpoints []kube.Endpoint, zone string) int {
	count := 0
	for _, endpoint := range endpoints {
		for _, hint := range endpoint.Hints.ForZones {
			if hint.Name == zone {
				count++
			}
		}
	}
	return count
}

// usedBy counts the endpoints that the hints give a zone.
// A plan can give a zone all endpoints by naming it in no hint.
func usedBy(endpoints []kube.Endpoint, zone string) int {
	named := serving(endpoints, zone)
	if named == 0 && !lacksAHint(endpoints) {
		return len(endpoints)
	}
	return named
}

func servesAllZones(t *testing.T, service string) error {
	endpoints := endpointsOf(t, service)
	for _, zone := range zones {
		if serving(endpoints, zone) == 0 {
			return fmt.Errorf("%s lacks hints for %s", service, zone)
		}
	}
	return nil
}

// rates maps zones to their requests a second.
type rates map[string]float64

// traffic is what the clients counted.
type traffic struct {
	errors  int
	total   int
	crossed int
	dials   int
	byPod   map[string]int
}

// inZone is the share of the answers that came from the client's own zone.
func (it traffic) inZone() float64 {
	return float64(it.total-it.crossed) / float64(max(it.total, 1))
}

// call lets the clients of some zones call a Service with new connections. It returns their counts since the last call.
// Callers that already run keep their connections.
func call(t *testing.T, service string, from rates) traffic {
	t.Helper()
	return callAll(t, map[string]rates{service: from})[service]
}

// callAll is call for several Services. A client resets the counts of all Services together, so they need one call.
func callAll(t *testing.T, services map[string]rates) map[string]traffic {
	t.Helper()
	targets := map[string]control.Targets{}
	zoneOf := map[string]string{}
	for service, from := range services {
		address := addressOf(t, service)
		for zone, rate := range from {
			if targets[zone] == nil {
				targets[zone] = control.Targets{}
			}
			targets[zone][service] = control.Target{Address: address, RequestsPerSecond: rate}
		}
		for _, endpoint := range endpointsOf(t, service) {
			zoneOf[endpoint.TargetRef.Name] = endpoint.Zone
		}
	}

	countsByZone := map[string]control.Counts{}
	for zone := range targets {
		counts, err := kube.Steer(shop, zone, targets[zone])
		check(t, err)
		countsByZone[zone] = counts
	}

	all := map[string]traffic{}
	for service := range services {
		counted := traffic{byPod: map[string]int{}}
		for zone, counts := range countsByZone {
			counted.errors += counts[service].Errors
			counted.dials += counts[service].Dials
			for pod, answers := range counts[service].Answers {
				counted.total += answers
				counted.byPod[pod] += answers
				if zoneOf[pod] != zone {
					counted.crossed += answers
				}
			}
		}
		all[service] = counted
	}
	return all
}

// measure counts the requests of the next seconds. All of them must succeed.
func measure(t *testing.T, service string, from rates, duration time.Duration) (traffic, error) {
	t.Helper()
	call(t, service, from)
	time.Sleep(duration)
	counted := call(t, service, from)
	if counted.errors > 0 || counted.total == 0 {
		return counted, fmt.Errorf("%s answered %d requests, and %d failed", service, counted.total, counted.errors)
	}
	return counted, nil
}

// awaitCrossing waits until the share of the requests that leave their zone is in a range.
func awaitCrossing(t *testing.T, service string, from rates, least, most float64) {
	t.Helper()
	eventually(t, func() error {
		counted, err := measure(t, service, from, 4*time.Second)
		if err != nil {
			return err
		}
		if share := float64(counted.crossed) / float64(counted.total); share < least || share > most {
			return fmt.Errorf("%d of %d requests to %s left their zone", counted.crossed, counted.total, service)
		}
		return nil
	})
}
