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
		return fmt.Sprintf("Each row begins with the rollout of its servers, and has %d gRPC connections.", keptChannels)
	},
}

// keptScenes returns the rows in which the servers roll out while gRPC clients keep their
// connections. Chance deals the connections, so the two main rows play twice.
func keptScenes() []scene {
	row := func(s service, rollout int) scene {
		s.pods = harmPods
		return scene{
			service: s, channels: keptChannels, millicores: keptMillicores, hasDefaultStrategy: true,
			steps:   []step{{0, halfLoad, keptClients}},
			actions: []action{{rollout, "rollout", (*harmRun).rollOut}}, from: rollout, until: rollout + afterRollout,
		}
	}
	var rows []scene
	for play, rollout := range []int{keptRollout, laterRollout} {
		suffix := fmt.Sprint("-", play+1)
		rows = append(rows,
			row(service{name: "kept-no-hints" + suffix, title: "no hints", isKubernetes: true}, rollout),
			row(service{name: "kept-opt-in" + suffix, title: "Overlap", annotations: kube.OverlapAsMode}, rollout),
		)
	}
	aged := row(service{name: "kept-aged", title: "Overlap, and a `MaxConnectionAge` of a minute", annotations: kube.OverlapAsMode}, keptRollout)
	aged.maxAge = time.Minute
	control := row(service{name: keptControlService, title: "no hints, and no rollout", isKubernetes: true}, laterRollout)
	control.actions = nil
	return append(rows, aged, control)
}

// channelsIn gives a zone its share of the gRPC connections.
func (s scene) channelsIn(zone int) int {
	clients := s.steps[0].demand
	return int(math.Round(float64(s.channels) * clients[zone] / clients.total()))
}
