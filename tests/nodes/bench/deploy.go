package main

import (
	"fmt"
	"log"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// deploy installs zonewise, starts the servers and the clients, and returns the address of each Service.
func deploy(o options) (map[string]string, error) {
	log.Print("Installing zonewise")
	_, err := kube.Run("helm", "install", "zonewise", o.chart, "--namespace", "zonewise", "--create-namespace", "--wait",
		"--set", "image.registry=registry.example.com,image.repository=zonewise",
		"--set", fmt.Sprint("loadWindowSeconds=", int(o.window.Seconds())),
		"--set-json", `webhook.objectSelector={"matchExpressions": [{"key": "`+withoutZonewise+`", "operator": "DoesNotExist"}]}`)
	if err != nil {
		return nil, err
	}

	log.Print("Starting the pods")
	if _, err := kube.Run("kubectl", "create", "namespace", namespace); err != nil {
		return nil, err
	}
	var manifests strings.Builder
	for _, service := range o.services {
		manifests.WriteString(service.manifests(o))
	}
	for _, zone := range zones {
		manifests.WriteString(kube.Client(zone))
	}
	// A pod is refused until its namespace has the default ServiceAccount.
	if err := kube.Eventually(time.Minute, func() error { return kube.Apply(namespace, manifests.String()) }); err != nil {
		return nil, err
	}
	if _, err := kube.Run("kubectl", "-n", namespace, "wait", "--for", "condition=Ready", "pod", "-l", "role=client", "--timeout", "3m"); err != nil {
		return nil, err
	}
	var slices kube.List[kube.Slice]
	err = kube.Eventually(3*time.Minute, func() (err error) {
		if slices, err = kube.Get[kube.List[kube.Slice]]("-n", namespace, "endpointslices"); err != nil {
			return err
		}
		return areRouted(o.services, slices.Items)
	})
	if err != nil {
		return nil, err
	}
	if err := startIdling(o, slices.Items); err != nil {
		return nil, err
	}
	// kube-proxy applies a change within a second, and connections that never close would keep an earlier route.
	time.Sleep(3 * time.Second)
	return serviceAddresses()
}

// areRouted checks that all pods are ready, and have hints if their Service asks for some.
func areRouted(services []service, slices []kube.Slice) error {
	for _, service := range services {
		ready := kube.Ready(slices, service.name)
		if len(ready) < service.pods {
			return fmt.Errorf("%s has %d of %d pods", service.name, len(ready), service.pods)
		}
		wantsHints := service.annotations != "" || service.distribution != ""
		for _, endpoint := range ready {
			if wantsHints && len(endpoint.Hints.ForZones) == 0 {
				return fmt.Errorf("%s has no hint", endpoint.TargetRef.Name)
			}
		}
	}
	return nil
}

// startIdling gives each mostly idle pod its own idle CPU. The pods of one Deployment can't differ by their template.
func startIdling(o options, slices []kube.Slice) error {
	for _, service := range o.services {
		if !service.isMostlyIdle {
			continue
		}
		for index, endpoint := range kube.Ready(slices, service.name) {
			millicores := o.millicores * o.idleShare * (1 + o.idleBias[index]/100)
			if _, err := kube.Call(namespace, endpoint.TargetRef.Name, control.IdlePath, millicores); err != nil {
				return err
			}
		}
	}
	return nil
}

func serviceAddresses() (map[string]string, error) {
	type service struct {
		Metadata kube.Metadata
		Spec     struct{ ClusterIP string }
	}
	services, err := kube.Get[kube.List[service]]("-n", namespace, "services")
	addresses := map[string]string{}
	for _, service := range services.Items {
		addresses[service.Metadata.Name] = service.Spec.ClusterIP + ":80"
	}
	return addresses, err
}
