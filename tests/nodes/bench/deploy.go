package main

import (
	"fmt"
	"log"
	"strings"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// install installs zonewise with the chart's defaults, except for its window and the given flags of helm.
func install(chart string, window time.Duration, flags ...string) error {
	log.Print("Installing zonewise with windows of ", window)
	command := []string{"helm", "install", "zonewise", chart, "--namespace", "zonewise", "--create-namespace", "--wait",
		"--set", "image.registry=registry.example.com,image.repository=zonewise",
		"--set", fmt.Sprint("loadWindowSeconds=", int(window.Seconds())),
		"--set-json", `webhook.objectSelector={"matchExpressions": [{"key": "` + withoutZonewise + `", "operator": "DoesNotExist"}]}`}
	_, err := kube.Run(append(command, flags...)...)
	return err
}

// turnSafeStartOn returns once the earlier replicas are gone, because those would give a Service no safe start.
func turnSafeStartOn(chart string) error {
	log.Print("Turning the safe start on")
	earlier, err := kube.Run("kubectl", "get", "pods", "--namespace", "zonewise", "-o", "name")
	if err != nil {
		return err
	}
	_, err = kube.Run("helm", "upgrade", "zonewise", chart, "--namespace", "zonewise", "--wait", "--reuse-values", "--set", "safeStart=true")
	if err != nil {
		return err
	}
	wait := []string{"kubectl", "wait", "--namespace", "zonewise", "--for", "delete", "--timeout", "2m"}
	_, err = kube.Run(append(wait, strings.Fields(earlier)...)...)
	return err
}

// uninstall removes zonewise and all pods, so that the next part starts afresh.
func uninstall() error {
	log.Print("Removing zonewise and the pods")
	if _, err := kube.Run("helm", "uninstall", "zonewise", "--namespace", "zonewise"); err != nil {
		return err
	}
	_, err := kube.Run("kubectl", "delete", "namespace", namespace, "zonewise")
	return err
}

// deploy creates the objects of the Services and starts the clients. It returns the slices once traffic follows them.
func deploy(services []service, manifests string) ([]kube.Slice, error) {
	log.Print("Starting the pods")
	if _, err := kube.Run("kubectl", "create", "namespace", namespace); err != nil {
		return nil, err
	}
	for _, zone := range zones {
		manifests += kube.Client(zone)
	}
	// A pod is refused until its namespace has the default ServiceAccount.
	if err := kube.Eventually(time.Minute, func() error { return kube.Apply(namespace, manifests) }); err != nil {
		return nil, err
	}
	if _, err := kube.Run("kubectl", "-n", namespace, "wait", "--for", "condition=Ready", "pod", "-l", "role=client", "--timeout", "3m"); err != nil {
		return nil, err
	}
	return awaitRoutes(services)
}

// awaitRoutes returns the slices once the traffic of the Services follows them.
func awaitRoutes(services []service) ([]kube.Slice, error) {
	var slices kube.List[kube.Slice]
	err := kube.Eventually(5*time.Minute, func() (err error) {
		if slices, err = kube.Get[kube.List[kube.Slice]]("-n", namespace, "endpointslices"); err != nil {
			return err
		}
		return areRouted(services, slices.Items)
	})
	if err != nil {
		return nil, err
	}
	// kube-proxy applies a change within a second, and connections that never close would keep an earlier route.
	time.Sleep(3 * time.Second)
	return slices.Items, nil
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
