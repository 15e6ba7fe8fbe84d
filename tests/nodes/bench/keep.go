package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"net/http"
	"os/exec"
	"time"

	"zonewise.dev/nodes/kube"
)

// keep writes what a command prints to a file. A failure costs only that file, so the run goes on.
func (f files) keep(file string, command ...string) string {
	output, err := kube.Run(command...)
	// `check` also fails when it has a finding, and then prints it.
	if err != nil && output == "" {
		log.Print(err)
		return ""
	}
	// Replicas that have ended print nothing, and their earlier logs must stay.
	if output != "" {
		f.write(file, output)
	}
	return output
}

func (f files) keepExplain(raw string) string {
	return f.keep(raw+"explain.json", "zonewise", "explain", "--live", "-n", namespace, "-o", "json")
}

// keepTheRest keeps all other places in which zonewise could hide an overload or blame a zone.
func (f files) keepTheRest(raw string) {
	f.keep(raw+"explain.txt", "zonewise", "explain", "--live", "-n", namespace)
	f.keep(raw+"check.json", "zonewise", "check", "--namespace", "zonewise", "-o", "json")
	f.keep("raw/events.json", "kubectl", "get", "events", "-A", "--field-selector", "involvedObject.kind!=Pod", "-o", "json")
	f.keepReplicaLogs()
	f.keep("logs/clients.log", "kubectl", "-n", namespace, "logs", "-l", "role=client", "--prefix", "--tail", "-1")
	leader, err := kube.Leader()
	if err == nil {
		f.keep(raw+"metrics.txt", "kubectl", "get", "--raw", "/api/v1/namespaces/zonewise/pods/"+leader+":8080/proxy/metrics")
		err = f.keepStatus(raw+"summary.json", leader, "summary")
	}
	if err != nil {
		log.Print("the leader's summary: ", err)
	}
}

func (f files) keepReplicaLogs() {
	f.keep("logs/zonewise.log", "kubectl", "-n", "zonewise", "logs", "-l", "app.kubernetes.io/name=zonewise", "--prefix", "--tail", "-1")
}

// keepLeaderLog also works if the other replica is on a dead node.
func (f files) keepLeaderLog() {
	leader, err := kube.Leader()
	if err != nil {
		log.Print("the leader's log: ", err)
		return
	}
	f.keep("logs/leader.log", "kubectl", "-n", "zonewise", "logs", leader)
}

// keepStatus reads a route of the status API, which listens only on the pod's loopback address.
func (f files) keepStatus(file, pod, route string) error {
	forward := exec.Command("kubectl", "-n", "zonewise", "port-forward", "--address", "127.0.0.1", pod, ":8081")
	lines, err := forward.StdoutPipe()
	if err != nil {
		return err
	}
	if err := forward.Start(); err != nil {
		return err
	}
	defer forward.Wait()
	defer forward.Process.Kill()
	var address string
	if _, err := fmt.Fscanf(bufio.NewReader(lines), "Forwarding from %s", &address); err != nil {
		return fmt.Errorf("no port-forward to %s: %w", pod, err)
	}
	client := http.Client{Timeout: 10 * time.Second}
	response, err := client.Get("http://" + address + "/api/v1/" + route)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	f.write(file, string(body))
	return err
}
