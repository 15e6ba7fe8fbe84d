package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// runFiles writes the cluster of runFill as JSON Lists: one for the Nodes, and one for each namespace.
func runFiles(_ context.Context, args []string, _ io.Writer) error {
	flags := flag.NewFlagSet("files", flag.ContinueOnError)
	dir := flags.String("dir", "", "`directory` to create")
	nodes := flags.Int("nodes", 5000, "how many Nodes")
	services := flags.Int("services", 10000, "how many Services")
	single := flags.String("single", "no", "write all objects as one List in this `format`, json or yaml, to cluster.FORMAT")
	if err := parse(flags, args); err != nil {
		return err
	}
	if *nodes < len(filledZones) {
		return fmt.Errorf("files: --nodes is at least %d", len(filledZones))
	}
	if *single != "no" && *single != "json" && *single != "yaml" {
		return fmt.Errorf("files: --single is no, json or yaml, not %q", *single)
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
	if *single != "no" {
		return writeSingleList(filepath.Join(*dir, "cluster."+*single), lists, *single == "yaml")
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

// writeSingleList writes the items of all lists as one List. As in kubectl's output, the kind follows the items.
func writeSingleList(path string, lists map[string][]any, isYAML bool) error {
	start, separator, end := `{"apiVersion":"v1","items":[`, ",", `],"kind":"List"}`
	if isYAML {
		start, separator, end = "apiVersion: v1\nitems:\n", "", "kind: List\n"
	}
	text := []byte(start)
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		for _, item := range lists[name] {
			encoded, err := listItem(item, isYAML)
			if err != nil {
				return err
			}
			if len(text) > len(start) {
				text = append(text, separator...)
			}
			text = append(text, encoded...)
		}
	}
	return os.WriteFile(path, append(text, end...), 0o644)
}

func listItem(item any, isYAML bool) ([]byte, error) {
	if isYAML {
		// A list of one item has the dash and the indentation.
		return yaml.Marshal([]any{item})
	}
	return json.Marshal(item)
}
