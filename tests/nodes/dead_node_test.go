package nodes

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

func anotherReplicaLeadsWhenTheLeadersNodeDies(t *testing.T) {
	kill := strings.Fields(os.Getenv("NODES_KILL"))
	if len(kill) == 0 {
		t.Skip("NODES_KILL names no command that ends a node, such as `docker kill` for kind")
	}
	// These pods are nearly idle, so a start would last.
	install(t, chart, currentImage(), "safeStart=false")
	writer := newWriter(t)
	createWeb(t, 0)
	createService(t, "web", kube.Overlap)
	awaitCrossing(t, "web", evenRates, 0, 0)
	leader, err := kube.Leader()
	check(t, err)
	node := run(t, "kubectl", "-n", "zonewise", "get", "pod", leader, "-o", "jsonpath={.spec.nodeName}")
	deadZone := run(t, "kubectl", "get", "node", node, "-o", `jsonpath={.metadata.labels.topology\.kubernetes\.io/zone}`)

	run(t, append(kill, node)...)
	died := time.Now()
	eventually(t, func() error {
		next, err := kube.Leader()
		if err == nil && (next == leader || next == "") {
			return fmt.Errorf("the Lease names %q", next)
		}
		return err
	})
	t.Logf("Another replica leads %s after %s died", time.Since(died).Round(time.Second), node)

	// Until Kubernetes notices the death, some calls go to the dead replica. Such a write must still succeed, and the
	// new leader must add its hints.
	for range 10 {
		if err := writer.write(); !errors.Is(err, errUnhinted) {
			check(t, err)
		}
	}
	eventually(t, func() error {
		if endpoints := endpointsOf(t, "manual"); lacksAHint(endpoints) {
			return fmt.Errorf("manual has the hints %q", kube.Hints(endpoints))
		}
		return nil
	})

	survivors := maps.Clone(evenRates)
	delete(survivors, deadZone)
	eventually(t, func() error {
		endpoints := endpointsOf(t, "web")
		for zone := range survivors {
			if len(endpoints) != 4 || serving(endpoints, zone) != 2 {
				return fmt.Errorf("web has the hints %q", kube.Hints(endpoints))
			}
		}
		return nil
	})
	t.Logf("The hints fit the other nodes after %s", time.Since(died).Round(time.Second))
	awaitCrossing(t, "web", survivors, 0, 0)
	for range 10 {
		check(t, writer.write())
	}
}
