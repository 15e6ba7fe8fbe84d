package main

import (
	"fmt"
	"math"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	keptChannels   = 180
	keptMillicores = 20
	// keptRollout is the second of the first rollouts. The others follow later, to spare the nodes.
	keptRollout  = 180
	laterRollout = keptRollout + 90
	afterRollout = 8 * 60

	keptControlService = "kept-no-rollout"
)

var keptClients = demand{80, 10, 10}

// keptWeights lets the load loop begin where it would be after it has found the clients. Weights on
// a Service would turn the loop off.
var keptWeights = fmt.Sprintf(`---
apiVersion: v1
kind: Namespace
metadata:
  name: %s
  annotations: {zonewise.dev/zone-weights: "zone-a=%v,zone-b=%v,zone-c=%v", zonewise.dev/weights-from: load}
`, namespace, keptClients[0], keptClients[1], keptClients[2])

var keptPart = scenePart{
	name:      "kept",
	controls:  []string{keptControlService},
	manifests: keptWeights,
	keepUntil: laterRollout + afterRollout,
	legend: func(harmOptions) string {
		return fmt.Sprintf("Each row begins with the rollout of its servers. A row with gRPC has %d connections.", keptChannels)
	},
}

// keptScenes returns the rows in which the servers roll out. Each kind of connections plays with
// and without hints. Chance deals the connections that stay open, so those play twice.
func keptScenes() []scene {
	row := func(s service, rollout, channels int) scene {
		s.pods = harmPods
		return scene{
			service: s, channels: channels, millicores: keptMillicores, hasDefaultStrategy: true,
			steps:   []step{{0, halfLoad, keptClients}},
			actions: []action{{rollout, "rollout", (*harmRun).rollOut}}, from: rollout, until: rollout + afterRollout,
		}
	}
	plays := []struct {
		name, connections string
		rollout, channels int
		maxAge            time.Duration
	}{
		{"1", "open connections", keptRollout, keptChannels, 0},
		{"2", "open connections", laterRollout, keptChannels, 0},
		{"aged", "a `MaxConnectionAge` of a minute", keptRollout, keptChannels, time.Minute},
		{"short", "a connection for each request", laterRollout, 0, 0},
	}
	var rows []scene
	for _, play := range plays {
		routers := []service{
			{name: "kept-no-hints-" + play.name, title: "no hints, and " + play.connections, isKubernetes: true},
			{name: "kept-opt-in-" + play.name, title: "Overlap, and " + play.connections, annotations: kube.OverlapAsMode},
		}
		for _, router := range routers {
			played := row(router, play.rollout, play.channels)
			played.maxAge = play.maxAge
			rows = append(rows, played)
		}
	}
	control := row(service{name: keptControlService, title: "no hints, and no rollout", isKubernetes: true}, laterRollout, keptChannels)
	control.actions = nil
	return append(rows, control)
}

// channelsIn gives a zone its share of the gRPC connections.
func (s scene) channelsIn(zone int) int {
	clients := s.steps[0].demand
	return int(math.Round(float64(s.channels) * clients[zone] / clients.total()))
}
