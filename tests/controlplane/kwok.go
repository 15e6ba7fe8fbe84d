package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
	"sigs.k8s.io/kwok/kustomize/crd"
	nodefast "sigs.k8s.io/kwok/kustomize/stage/node/fast"
	nodeheartbeat "sigs.k8s.io/kwok/kustomize/stage/node/heartbeat"
	podfast "sigs.k8s.io/kwok/kustomize/stage/pod/fast"
	"sigs.k8s.io/kwok/pkg/config"
	"sigs.k8s.io/kwok/pkg/kwok/cmd"
	"sigs.k8s.io/kwok/pkg/log"
	"sigs.k8s.io/kwok/pkg/utils/signals"
)

// unmanagedLabel makes KWOK ignore a node, so that a test can write the status of the node and its pods.
const unmanagedLabel = "zonewise.test/unmanaged"

// runKwok is kwok's own main function, which its module does not export.
func runKwok() {
	flags := pflag.NewFlagSet("global", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.Usage = func() {}
	ctx, logger := log.InitFlags(signals.SetupSignalContext(), flags)
	ctx, err := config.InitFlags(ctx, flags)
	if err != nil {
		logger.Error("flags", "err", err)
		os.Exit(1)
	}
	// KWOK creates a node's pool of addresses without a lock, so several workers can give two pods the same address.
	config.GetKwokConfiguration(ctx).Options.PodPlayStageParallelism = 1
	command := cmd.NewCommand(ctx)
	// Kubernetes' components register a global --version flag whose type conflicts with KWOK's.
	command.Version = ""
	command.PersistentFlags().AddFlagSet(flags)
	if err := command.ExecuteContext(ctx); err != nil {
		logger.Error("kwok", "err", err)
		os.Exit(1)
	}
}

// writeStages writes the stages of KWOK's module to a file for its --config.
func writeStages(dir string) (string, error) {
	stages := strings.Join([]string{
		nodefast.DefaultNodeInit,
		nodeheartbeat.DefaultNodeHeartbeat,
		podfast.DefaultPodReady,
		podfast.DefaultPodComplete,
		podfast.DefaultPodDelete,
	}, "\n---\n")
	path := filepath.Join(dir, "kwok-stages.yaml")
	if err := os.WriteFile(path, []byte(stages), 0o600); err != nil {
		return "", fmt.Errorf("write KWOK's stages: %w", err)
	}
	return path, nil
}

const portForwardsPath = "/apis/kwok.x-k8s.io/v1alpha1/portforwards"

// definePortForwards creates the CRD of KWOK's PortForward, which maps the ports of a pod to local ports.
func definePortForwards(client *http.Client, server, token string) error {
	return create(client, server+"/apis/apiextensions.k8s.io/v1/customresourcedefinitions", token, crd.PortForward)
}
