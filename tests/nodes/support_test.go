package nodes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	shop     = "shop"
	root     = "../.."
	chart    = root + "/charts/zonewise"
	replicas = "app.kubernetes.io/name=zonewise"
	patience = 2 * time.Minute
	// defaultImage has the chart's values for the image of `make node-images`. They are those of the quickstart.
	defaultImage = "image.registry=registry.example.com,image.repository=zonewise"
)

var zones = []string{"zone-a", "zone-b", "zone-c"}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, command ...string) string {
	t.Helper()
	output, err := kube.Run(command...)
	check(t, err)
	return output
}

func eventually(t *testing.T, condition func() error) {
	t.Helper()
	check(t, kube.Eventually(patience, condition))
}

// imageValues turns the name of an image, which has a tag, into the chart's values.
func imageValues(image string) string {
	colon := strings.LastIndex(image, ":")
	if colon <= strings.LastIndex(image, "/") {
		return "image.registry=,image.repository=" + image + ",image.tag=latest"
	}
	return fmt.Sprintf("image.registry=,image.repository=%s,image.tag=%s", image[:colon], image[colon+1:])
}

func currentImage() string {
	if image := os.Getenv("NODES_IMAGE"); image != "" {
		return imageValues(image)
	}
	return defaultImage
}

func releasedImage() string {
	return imageValues(cmp.Or(os.Getenv("NODES_RELEASED_IMAGE"), "registry.example.com/zonewise:released"))
}

// install returns when all replicas are ready, and the API server reaches them.
func install(t *testing.T, chart string, values ...string) {
	t.Helper()
	run(t, "helm", "install", "zonewise", chart, "-n", "zonewise", "--create-namespace", "--set", strings.Join(values, ","))
	awaitReplicas(t)
	run(t, "zonewise", "check", "--wait", "--namespace", "zonewise")
}

// awaitReplicas returns when a rollout is complete, and its old pods have ended.
func awaitReplicas(t *testing.T) {
	t.Helper()
	run(t, "kubectl", "-n", "zonewise", "rollout", "status", "deployment/zonewise", "--timeout", patience.String())
	awaitPods(t, 2)
}

// awaitPods waits until zonewise has this many pods, including those that terminate.
func awaitPods(t *testing.T, count int) {
	t.Helper()
	eventually(t, func() error {
		if pods := replicaNames(t); len(pods) != count {
			return fmt.Errorf("zonewise has the pods %s instead of %d", pods, count)
		}
		return nil
	})
}

func replicaNames(t *testing.T) []string {
	t.Helper()
	return strings.Fields(run(t, "kubectl", "-n", "zonewise", "get", "pods", "-l", replicas+",pod-template-hash", "-o", "jsonpath={.items[*].metadata.name}"))
}

// removeAll returns the cluster to its state before a test. After a failure, it first shows what the cluster knows.
func removeAll(t *testing.T) {
	if t.Failed() {
		for _, command := range [][]string{
			{"kubectl", "get", "pods", "-A", "-o", "wide"},
			{"kubectl", "get", "events", "-A", "--field-selector", "type=Warning,reason!=MissingClusterDNS"},
			{"kubectl", "-n", "zonewise", "logs", "-l", replicas, "--prefix", "--tail", "15", "--ignore-errors"},
		} {
			output, _ := kube.Run(command...)
			t.Logf("$ %s\n%s", strings.Join(command, " "), output)
		}
	}
	run(t, "helm", "-n", "zonewise", "uninstall", "zonewise", "--ignore-not-found", "--no-hooks")
	// This spares the replicas' shutdown delay, and removes the pods of a dead node.
	for _, namespace := range []string{"zonewise", shop} {
		run(t, "kubectl", "-n", namespace, "delete", "deployments,jobs", "--all")
		run(t, "kubectl", "-n", namespace, "delete", "pods", "--all", "--force")
	}
	run(t, "kubectl", "delete", "namespace", "zonewise", shop, "--ignore-not-found", "--timeout", patience.String())
}

// explained has the keys of docs/api.md that the tests read.
type explained struct {
	Drifted   bool
	SafetyNet struct{ State string }
	Weights   struct{ Source string }
}

func explain(service string, flags ...string) (explained, error) {
	output, err := kube.Run(append([]string{"zonewise", "explain", "-n", shop, service, "-o", "json"}, flags...)...)
	if err != nil {
		return explained{}, err
	}
	var report struct{ Services []explained }
	if err := json.Unmarshal([]byte(output), &report); err != nil || len(report.Services) != 1 {
		return explained{}, fmt.Errorf("explain printed no single Service: %s", output)
	}
	return report.Services[0], nil
}

// block is a fenced block of the manual.
type block struct {
	language string
	lines    []string
}

// blocksOf returns the blocks of a page that follow a heading. A command that continues on the next line becomes one line.
func blocksOf(t *testing.T, page, heading string) []block {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	check(t, err)
	_, section, found := strings.Cut(strings.ReplaceAll(string(text), "\\\n", ""), heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	var blocks []block
	for index, part := range strings.Split(section, "```") {
		if index%2 == 1 {
			lines := strings.Split(strings.TrimRight(part, "\n"), "\n")
			blocks = append(blocks, block{language: lines[0], lines: lines[1:]})
		}
	}
	return blocks
}

// terminal runs commands of the manual in a folder that looks like a checkout, so that their files stay out of the real one.
type terminal struct{ folder string }

func newTerminal(t *testing.T) terminal {
	t.Helper()
	folder := t.TempDir()
	for _, name := range []string{"charts", "examples"} {
		check(t, os.CopyFS(filepath.Join(folder, name), os.DirFS(filepath.Join(root, name))))
	}
	return terminal{folder}
}

func (it terminal) run(line string) (string, error) {
	line = strings.ReplaceAll(line, defaultImage, currentImage())
	return kube.Run("bash", "-c", `cd "$0" && `+line, it.folder)
}
