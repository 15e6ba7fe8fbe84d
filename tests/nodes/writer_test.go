package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// errUnhinted says that a write succeeded, but that the webhook did not see it.
var errUnhinted = errors.New("stored without hints")

// writer writes the slice of the Service manual, which has no selector. So no controller of Kubernetes writes it too.
type writer struct {
	client http.Client
	writes int
}

// newWriter creates the Service, and returns when a write gets hints.
func newWriter(t *testing.T) *writer {
	t.Helper()
	create(t, "---\n{apiVersion: v1, kind: Service, metadata: {name: manual, annotations: {"+kube.Overlap+"}}, spec: {ports: [{port: 80}]}}\n")
	create(t, "---\n"+manualSlice(0))
	// Starting kubectl for each write would leave gaps in which the webhook could fail unnoticed.
	socket := filepath.Join(t.TempDir(), "api")
	proxy := exec.CommandContext(t.Context(), "kubectl", "proxy", "--unix-socket", socket)
	check(t, proxy.Start())
	t.Cleanup(func() { proxy.Wait() })
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }
	w := &writer{client: http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: time.Minute}}
	eventually(t, w.write)
	return w
}

// manualSlice has three endpoints in each zone, and no hints. No client calls their addresses.
func manualSlice(round int) string {
	var endpoints []string
	for index := range 9 {
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [192.0.2.%d], zone: %s, conditions: {ready: true}}", index+1, zones[index%3]))
	}
	return fmt.Sprintf(`apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: manual, labels: {kubernetes.io/service-name: manual}, annotations: {round: "%d"}}
addressType: IPv4
ports: [{port: 80}]
endpoints: [%s]
`, round, strings.Join(endpoints, ", "))
}

// write replaces the slice. The API server answers with what it stored, so only the webhook can have set the hints.
func (w *writer) write() error {
	w.writes++
	const url = "http://localhost/apis/discovery.k8s.io/v1/namespaces/" + shop + "/endpointslices/manual"
	request, err := http.NewRequest(http.MethodPut, url, strings.NewReader(manualSlice(w.writes)))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/yaml")
	response, err := w.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	var stored kube.Slice
	if response.StatusCode != http.StatusOK || json.Unmarshal(body, &stored) != nil {
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	if lacksAHint(stored.Endpoints) {
		return fmt.Errorf("write %d at %s: %w", w.writes, time.Now().Format(time.TimeOnly), errUnhinted)
	}
	return nil
}

func lacksAHint(endpoints []kube.Endpoint) bool {
	for _, endpoint := range endpoints {
		if len(endpoint.Hints.ForZones) == 0 {
			return true
		}
	}
	return false
}

// during keeps writing while a change runs. Each write must get its hints.
func (w *writer) during(t *testing.T, change func()) {
	t.Helper()
	var writing sync.WaitGroup
	done := make(chan struct{})
	writing.Go(func() {
		for {
			if err := w.write(); err != nil {
				t.Error(err)
			}
			select {
			case <-done:
				t.Logf("%d writes", w.writes)
				return
			case <-time.After(40 * time.Millisecond):
			}
		}
	})
	defer writing.Wait()
	defer close(done)
	change()
}
