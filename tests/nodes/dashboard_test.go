package nodes

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

func theDashboardFollowsTheLeaderThroughAPortForward(t *testing.T) {
	// These pods are nearly idle, so a start would last.
	install(t, chart, currentImage(), "safeStart=false")
	createWeb(t, 0)
	createService(t, "web", kube.Overlap)
	awaitHints(t, "web", inZone)

	page := startDashboard(t)
	html, err := page.get("")
	check(t, err)
	if !strings.Contains(string(html), "main.js") {
		t.Fatalf("the dashboard serves no status page: %s", html)
	}
	first := page.awaitLeader(t)

	const template = `{range .items[*]}{.metadata.name} {.status.podIP} {.spec.nodeName}{"\n"}{end}`
	listed := run(t, "kubectl", "-n", shop, "get", "pods", "-l", "app=web", "-o", "jsonpath="+template)
	pods := strings.Split(strings.TrimSpace(listed), "\n")
	slices.Sort(pods)
	eventually(t, func() error { return page.showsPods(pods) })
	// These are the name and the address of one pod.
	for _, word := range strings.Fields(pods[0])[:2] {
		var list struct{ Services []struct{ Name string } }
		check(t, page.read("services?search="+word, &list))
		if len(list.Services) != 1 || list.Services[0].Name != "web" {
			t.Errorf("the search for %s finds %v", word, list.Services)
		}
	}

	run(t, "kubectl", "-n", "zonewise", "delete", "pod", first)
	if next := page.awaitLeader(t); next == first {
		t.Errorf("the dashboard still reads from %s", first)
	}
	eventually(t, func() error { return page.showsPods(pods) })
}

// dashboard is the address that `zonewise dashboard` prints.
type dashboard string

// startDashboard runs the command until the test ends. It must then exit with 0 on Ctrl-C.
func startDashboard(t *testing.T) dashboard {
	t.Helper()
	// The context ends just before the cleanup.
	process := exec.CommandContext(t.Context(), "zonewise", "dashboard", "-n", "zonewise", "--no-open", "--port", "0")
	process.Cancel = func() error { return process.Process.Signal(os.Interrupt) }
	process.WaitDelay = 10 * time.Second
	var message strings.Builder
	process.Stderr = &message
	output, err := process.StdoutPipe()
	check(t, err)
	check(t, process.Start())
	t.Cleanup(func() {
		if err := process.Wait(); process.ProcessState.ExitCode() != 0 {
			t.Errorf("zonewise dashboard: %v, %s\n%s", err, process.ProcessState, &message)
		}
	})
	address, err := bufio.NewReader(output).ReadString('\n')
	check(t, err)
	return dashboard(strings.TrimSpace(address))
}

func (it dashboard) get(path string) ([]byte, error) {
	client := http.Client{Timeout: 30 * time.Second}
	response, err := client.Get(string(it) + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("/%s has the status %d: %s", path, response.StatusCode, body)
	}
	return body, err
}

// read parses an answer of the status API.
func (it dashboard) read(path string, answer any) error {
	body, err := it.get("api/v1/" + path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

// awaitLeader waits until the dashboard has current data from the holder of the Lease, and returns that pod.
func (it dashboard) awaitLeader(t *testing.T) (leader string) {
	t.Helper()
	eventually(t, func() (err error) {
		if leader, err = kube.Leader(); err != nil {
			return err
		}
		var summary struct {
			Replica      struct{ Name string }
			Synced       bool
			InputProblem string
		}
		if err := it.read("summary", &summary); err != nil {
			return err
		}
		if summary.Replica.Name != leader || !summary.Synced || summary.InputProblem != "" {
			return fmt.Errorf("%s leads, and the dashboard has %+v", leader, summary)
		}
		return nil
	})
	return leader
}

// showsPods compares the pods of web with sorted lines of a name, an address and a node.
func (it dashboard) showsPods(wanted []string) error {
	var service struct {
		PodGroups []struct {
			Pods []struct{ Name, Address, Node string }
		}
	}
	if err := it.read("services/"+shop+"/web", &service); err != nil {
		return err
	}
	var shown []string
	for _, group := range service.PodGroups {
		for _, pod := range group.Pods {
			shown = append(shown, fmt.Sprintf("%s %s %s", pod.Name, pod.Address, pod.Node))
		}
	}
	slices.Sort(shown)
	if !slices.Equal(shown, wanted) {
		return fmt.Errorf("the dashboard has the pods %q instead of %q", shown, wanted)
	}
	return nil
}
