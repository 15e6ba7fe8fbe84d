package nodes

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// The servers talk only to the clients, so both ends count the same bytes.
func theKubeletsShowTheBytesThatTheClientsCount(t *testing.T) {
	createWeb(t, 0)
	createService(t, "web", "")
	awaitHints(t, "web", unhinted)
	time.Sleep(proxyDelay)
	_, err := measure(t, "web", rates{"zone-a": 20, "zone-b": 20, "zone-c": 20}, 150*time.Second)
	check(t, err)

	counted := bytesOfClients(t) / meanLifeOfServers(t).Seconds()
	var explained struct {
		Services []struct {
			Traffic struct{ BytesPerSecond float64 }
		}
	}
	readWithKubelets(t, "explain", &explained)
	if len(explained.Services) != 1 {
		t.Fatalf("explain has %d Services instead of web", len(explained.Services))
	}
	expectAbout(t, "bytes a second", explained.Services[0].Traffic.BytesPerSecond, counted)

	var recommended struct {
		Totals struct{ MonthlyCost struct{ Now float64 } }
	}
	readWithKubelets(t, "recommend", &recommended)
	// A Service counts half of its pods' bytes, and without hints, two thirds of them cross zones.
	gigabytes := counted / 2 * 2 / 3 * 730 * 3600 / 1e9
	expectAbout(t, "dollars a month", recommended.Totals.MonthlyCost.Now, gigabytes*0.02)
	show(t, newTerminal(t), recommend+" --bytes-from kubelets")
}

func readWithKubelets(t *testing.T, command string, report any) {
	t.Helper()
	output := run(t, "zonewise", command, "-n", shop, "--bytes-from", "kubelets", "--price-per-gb", "0.02", "-o", "json")
	check(t, json.Unmarshal([]byte(output), report))
}

// expectAbout allows for cAdvisor's samples, which can be over ten seconds old.
func expectAbout(t *testing.T, unit string, shown, counted float64) {
	t.Helper()
	t.Logf("%s: zonewise shows %.4g, and the clients have counted %.4g", unit, shown, counted)
	if math.Abs(shown-counted) >= 0.15*counted {
		t.Errorf("the %s differ by 15 %% or more", unit)
	}
}

func bytesOfClients(t *testing.T) float64 {
	t.Helper()
	sum := 0.0
	for _, zone := range zones {
		answer, err := kube.Call(shop, "client-"+zone, control.BytesPath, struct{}{})
		check(t, err)
		bytes, err := strconv.ParseFloat(strings.TrimSpace(answer), 64)
		check(t, err)
		sum += bytes
	}
	return sum
}

func meanLifeOfServers(t *testing.T) time.Duration {
	t.Helper()
	starts := strings.Fields(run(t, "kubectl", "-n", shop, "get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].status.startTime}"))
	var sum time.Duration
	for _, text := range starts {
		start, err := time.Parse(time.RFC3339, text)
		check(t, err)
		sum += time.Since(start)
	}
	return sum / time.Duration(len(starts))
}
