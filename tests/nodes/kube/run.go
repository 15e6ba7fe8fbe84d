// Package kube drives a cluster as a user does: with kubectl, helm and zonewise from the PATH.
package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// UseNamedCluster points all commands at NODES_KUBECONFIG. The current context could be a cluster that matters.
func UseNamedCluster() error {
	path := os.Getenv("NODES_KUBECONFIG")
	if path == "" {
		return errors.New("NODES_KUBECONFIG names no cluster: use `make test-nodes` or `make bench-nodes`")
	}
	// With an empty or missing file, kubectl would try localhost.
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return fmt.Errorf("NODES_KUBECONFIG: %s is not a kubeconfig", path)
	}
	// helm prefers these variables to the kubeconfig.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HELM_KUBE") {
			os.Unsetenv(name)
		}
	}
	return os.Setenv("KUBECONFIG", path)
}

// Run returns what a command prints, also if it fails. The error then has the command's own message.
func Run(command ...string) (string, error) {
	return Pipe("", command...)
}

// Pipe is Run with a standard input.
func Pipe(input string, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 6*time.Minute)
	defer cancel()
	process := exec.CommandContext(ctx, command[0], command[1:]...)
	process.Stdin = strings.NewReader(input)
	var message bytes.Buffer
	process.Stderr = &message
	output, err := process.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(command, " "), err, output, &message)
	}
	return string(output), err
}

// Get reads what `kubectl get ARGUMENTS` finds.
func Get[T any](arguments ...string) (T, error) {
	var object T
	output, err := Run(append([]string{"kubectl", "get", "-o", "json"}, arguments...)...)
	if err != nil {
		return object, err
	}
	err = json.Unmarshal([]byte(output), &object)
	return object, err
}

// Eventually waits until a check passes. Otherwise it returns the last error.
func Eventually(patience time.Duration, check func() error) error {
	deadline := time.Now().Add(patience)
	for {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(time.Second)
	}
}
