package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/clock"
	"sigs.k8s.io/kwok/kustomize/crd"
	nodefast "sigs.k8s.io/kwok/kustomize/stage/node/fast"
	nodeheartbeat "sigs.k8s.io/kwok/kustomize/stage/node/heartbeat"
	podfast "sigs.k8s.io/kwok/kustomize/stage/pod/fast"
	"sigs.k8s.io/kwok/pkg/apis/internalversion"
	"sigs.k8s.io/kwok/pkg/client/clientset/versioned"
	"sigs.k8s.io/kwok/pkg/config"
	"sigs.k8s.io/kwok/pkg/kwok/controllers"
	"sigs.k8s.io/kwok/pkg/kwok/server"
	"sigs.k8s.io/kwok/pkg/utils/client"
	"sigs.k8s.io/kwok/pkg/utils/signals"
)

// unmanagedLabel makes KWOK ignore a node, so that a test can write the status of the node and its pods.
const unmanagedLabel = "zonewise.test/unmanaged"

// runKwok plays the kubelets. Its arguments are a kubeconfig and the kubelets' port.
//
// KWOK 0.8's own command can't be used. It gives its typed clients a serializer for unstructured objects, which
// client-go 0.38 keeps.
func runKwok() {
	if len(os.Args) != 3 {
		log.Fatal("usage: kwok KUBECONFIG PORT")
	}
	port, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	ctx := signals.SetupSignalContext()
	if err := playKubelets(ctx, os.Args[1], port); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func playKubelets(ctx context.Context, kubeconfig string, port int) error {
	settings, err := kwokClients(kubeconfig)
	if err != nil {
		return fmt.Errorf("KWOK's clients: %w", err)
	}
	if settings.LocalStages, err = kwokStages(); err != nil {
		return fmt.Errorf("KWOK's stages: %w", err)
	}
	settings.Clock = clock.RealClock{}
	settings.ID = "kwok"
	settings.ManageNodesWithLabelSelector = "!" + unmanagedLabel
	settings.CIDR = "10.0.0.0/24"
	// The API server reaches the kubelet of every node at this address.
	settings.NodeName, settings.NodePort = "localhost", port
	// KWOK creates a node's pool of addresses without a lock, so several workers can give two pods the same address.
	settings.PodPlayStageParallelism = 1
	settings.NodePlayStageParallelism = 4
	settings.PodsOnNodeSyncParallelism = 1
	settings.EnablePodsOnNodeSyncListPager = true
	controller, err := controllers.NewController(settings)
	if err != nil {
		return err
	}
	if err := controller.Start(ctx); err != nil {
		return err
	}

	kubelets, err := server.NewServer(server.Config{
		TypedKwokClient: settings.TypedKwokClient,
		EnableCRDs:      []string{"PortForward"},
		DataSource:      controller,
		NodeCacheGetter: controller.GetNodeCache(),
	})
	if err != nil {
		return err
	}
	// These include the port-forward.
	kubelets.InstallDebuggingHandlers()
	if err := kubelets.InstallCRD(ctx); err != nil {
		return err
	}
	return kubelets.Run(ctx, fmt.Sprintf("127.0.0.1:%d", port), "", "")
}

// kwokClients returns settings that have only the clients.
func kwokClients(kubeconfig string) (settings controllers.Config, err error) {
	restConfig, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return settings, err
	}
	restConfig.QPS = -1
	typed, err := kubernetes.NewForConfig(restConfig)
	if err != nil {
		return settings, err
	}
	settings.TypedClient, settings.RESTClient = typed, typed.RESTClient()
	if settings.TypedKwokClient, err = versioned.NewForConfig(restConfig); err != nil {
		return settings, err
	}
	untyped, err := client.NewClientset("", kubeconfig)
	if err != nil {
		return settings, err
	}
	if settings.DynamicClient, err = untyped.ToDynamicClient(); err != nil {
		return settings, err
	}
	settings.RESTMapper, err = untyped.ToRESTMapper()
	return settings, err
}

// kwokStages returns the stages of KWOK's module, by the resource that they change.
func kwokStages() (map[internalversion.StageResourceRef][]*internalversion.Stage, error) {
	stages := map[internalversion.StageResourceRef][]*internalversion.Stage{}
	for _, text := range []string{
		nodefast.DefaultNodeInit,
		nodeheartbeat.DefaultNodeHeartbeat,
		podfast.DefaultPodReady,
		podfast.DefaultPodComplete,
		podfast.DefaultPodDelete,
	} {
		stage, err := config.UnmarshalWithType[*internalversion.Stage](text)
		if err != nil {
			return nil, err
		}
		stages[stage.Spec.ResourceRef] = append(stages[stage.Spec.ResourceRef], stage)
	}
	return stages, nil
}

const portForwardsPath = "/apis/kwok.x-k8s.io/v1alpha1/portforwards"

// definePortForwards creates the CRD of KWOK's PortForward, which maps the ports of a pod to local ports.
func definePortForwards(client *http.Client, server, token string) error {
	return create(client, server+"/apis/apiextensions.k8s.io/v1/customresourcedefinitions", token, crd.PortForward)
}
