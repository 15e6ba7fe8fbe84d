package kube

import (
	"maps"
	"slices"
	"strings"
)

// List is what kubectl prints for several objects.
type List[T any] struct{ Items []T }

// Metadata has the fields of any object that matter here.
type Metadata struct {
	Name        string
	Labels      map[string]string
	Annotations map[string]string
}

// Slice is an EndpointSlice.
type Slice struct {
	Metadata  Metadata
	Endpoints []Endpoint
}

// Endpoint is a pod in a Slice.
type Endpoint struct {
	Addresses  []string
	Zone       string
	NodeName   string
	Conditions struct{ Ready bool }
	TargetRef  struct{ Name string }
	Hints      struct{ ForZones []struct{ Name string } }
}

// Service returns the name of the slice's Service.
func (s Slice) Service() string {
	return s.Metadata.Labels["kubernetes.io/service-name"]
}

// Weights returns the weights that zonewise has stored on the slice.
func (s Slice) Weights() string {
	return s.Metadata.Annotations["zonewise.dev/weights"]
}

// Endpoints returns all endpoints of a Service, by zone and name.
func Endpoints(all []Slice, service string) []Endpoint {
	var endpoints []Endpoint
	for _, slice := range all {
		if slice.Service() == service {
			endpoints = append(endpoints, slice.Endpoints...)
		}
	}
	slices.SortFunc(endpoints, func(a, b Endpoint) int {
		return strings.Compare(a.Zone+" "+a.TargetRef.Name, b.Zone+" "+b.TargetRef.Name)
	})
	return endpoints
}

// Ready returns the ready endpoints of a Service, by zone and name.
func Ready(all []Slice, service string) []Endpoint {
	return slices.DeleteFunc(Endpoints(all, service), func(endpoint Endpoint) bool { return !endpoint.Conditions.Ready })
}

// Hints shows the zones that each pod serves, as in "a:a,ab b:b,b c:-". Here the second pod of zone-a also serves zone-b,
// and the pod of zone-c has no hint.
func Hints(endpoints []Endpoint) string {
	short := func(zone string) string { return strings.TrimPrefix(zone, "zone-") }
	byZone := map[string][]string{}
	for _, endpoint := range endpoints {
		var served []string
		for _, zone := range endpoint.Hints.ForZones {
			served = append(served, short(zone.Name))
		}
		if served == nil {
			served = []string{"-"}
		}
		slices.Sort(served)
		byZone[endpoint.Zone] = append(byZone[endpoint.Zone], strings.Join(served, ""))
	}
	var parts []string
	for _, zone := range slices.Sorted(maps.Keys(byZone)) {
		slices.Sort(byZone[zone])
		parts = append(parts, short(zone)+":"+strings.Join(byZone[zone], ","))
	}
	return strings.Join(parts, " ")
}

// Leader returns the pod that holds the Lease of the installation in the namespace zonewise.
func Leader() (string, error) {
	holder, err := Run("kubectl", "-n", "zonewise", "get", "lease", "zonewise", "-o", "jsonpath={.spec.holderIdentity}")
	pod, _, _ := strings.Cut(holder, "_")
	return pod, err
}
