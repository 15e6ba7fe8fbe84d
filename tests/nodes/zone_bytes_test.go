package nodes

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"zonewise.dev/nodes/kube"
)

// byteCount is the IP packets of a Service's connections, in both directions.
type byteCount struct{ all, crossed int }

func (it byteCount) inZone() float64 {
	return float64(it.all-it.crossed) / float64(it.all)
}

// byteCounts maps Services to their bytes.
type byteCounts map[string]byteCount

func (it byteCounts) total() byteCount {
	var sum byteCount
	for _, count := range it {
		sum.all += count.all
		sum.crossed += count.crossed
	}
	return sum
}

// nft runs nft in the network namespace of a zone's only node.
func nft(t *testing.T, zone, input string, arguments ...string) string {
	t.Helper()
	node := strings.Replace(zone, "zone", "node", 1)
	output, err := kube.Pipe(input, append([]string{"nsenter", "--net=/run/netns/" + node, "nft"}, arguments...)...)
	check(t, err)
	return output
}

// startCountingBytes counts the connections to some Services, which clusterIPs names, until the test ends.
//
// Only the client's node knows that a connection went to a cluster IP. So each packet counts once, and probes and scrapes don't count.
// A packet crosses zones if it uses eth0, the node's link to the others.
func startCountingBytes(t *testing.T, clusterIPs map[string]string) {
	t.Helper()
	rules := "add table ip zones\nadd chain ip zones pods { type filter hook forward priority 0; }\n"
	for service, address := range clusterIPs {
		rules += fmt.Sprintf(`add counter ip zones all_%[1]s
add counter ip zones crossed_%[1]s
add rule ip zones pods ct original ip daddr %[2]s counter name all_%[1]s
add rule ip zones pods ct original ip daddr %[2]s iifname eth0 counter name crossed_%[1]s
add rule ip zones pods ct original ip daddr %[2]s oifname eth0 counter name crossed_%[1]s
`, service, address)
	}
	for _, zone := range zones {
		nft(t, zone, rules, "--file", "-")
		t.Cleanup(func() { nft(t, zone, "", "delete table ip zones") })
	}
}

// takeBytes returns the bytes of all nodes since the last call.
func takeBytes(t *testing.T) byteCounts {
	t.Helper()
	counts := byteCounts{}
	for _, zone := range zones {
		var listed struct {
			Nftables []struct {
				Counter struct {
					Name  string
					Bytes int
				}
			}
		}
		check(t, json.Unmarshal([]byte(nft(t, zone, "", "--json", "reset counters table ip zones")), &listed))
		for _, object := range listed.Nftables {
			kind, service, isCounter := strings.Cut(object.Counter.Name, "_")
			if !isCounter {
				continue
			}
			count := counts[service]
			if kind == "all" {
				count.all += object.Counter.Bytes
			} else {
				count.crossed += object.Counter.Bytes
			}
			counts[service] = count
		}
	}
	return counts
}
