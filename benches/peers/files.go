package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// runFiles writes the cluster of runFill as JSON Lists: one for the Nodes, and one for each namespace.
func runFiles(_ context.Context, args []string, _ io.Writer) error {
	flags := flag.NewFlagSet("files", flag.ContinueOnError)
	dir := flags.String("dir", "", "`directory` to create")
	nodes := flags.Int("nodes", 5000, "how many Nodes")
	services := flags.Int("services", 10000, "how many Services")
	if err := parse(flags, args); err != nil {
		return err
	}
	if *nodes < len(filledZones) {
		return fmt.Errorf("files: --nodes is at least %d", len(filledZones))
	}
	if err := os.Mkdir(*dir, 0o755); err != nil {
		return err
	}
	f, lists := &filler{nodes: *nodes, now: metav1.Now()}, map[string][]any{}
	for number := range *nodes {
		node := filledNode(number)
		node.Kind, node.Status = "Node", filledNodeStatus(number, f.now)
		lists["nodes"] = append(lists["nodes"], node)
	}
	for number := range *services {
		service := filledService(number)
		service.Kind, service.UID = "Service", uid(service.Name)
		slice := filledSlice(service, f.filledEndpoints(service, number), f.now)
		slice.Kind = "EndpointSlice"
		lists[service.Namespace] = append(lists[service.Namespace], service, slice)
	}
	for name, items := range lists {
		text, err := json.Marshal(map[string]any{"kind": "List", "items": items})
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(*dir, name+".json"), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}
