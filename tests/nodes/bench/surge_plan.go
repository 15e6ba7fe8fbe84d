package main

import "zonewise.dev/nodes/kube"

const (
	// surgeLoad would put the pods of a zone with 60 % of the clients at 41 % under local hints.
	surgeLoad = 0.23
	// surgeMillicores keeps the pods of the other zones above what zonewise takes for idle.
	surgeMillicores = 50
	// doubling comes after the safe start.
	doubling     = 720
	surgeSeconds = doubling + 180

	surgeControlService = "surge-no-hints"
)

var surgePart = scenePart{
	name:      "surge",
	controls:  []string{surgeControlService},
	keepUntil: surgeSeconds,
	legend: func(harmOptions) string {
		return "Each row begins a minute before the traffic doubles."
	},
}

// surgeScenes returns the rows in which the traffic of a quiet Service with uneven clients doubles at once.
func surgeScenes() []scene {
	clients := demand{60, 20, 20}
	var rows []scene
	for _, router := range []service{
		{name: surgeControlService, title: "no hints", pods: harmPods, isKubernetes: true},
		{name: "surge", title: "Overlap", pods: harmPods, annotations: kube.Overlap},
	} {
		rows = append(rows, scene{
			service: router, millicores: surgeMillicores, isNew: !router.isKubernetes,
			steps: []step{{0, surgeLoad, clients}, {doubling, 2 * surgeLoad, clients}}, from: doubling - 60, until: surgeSeconds,
		})
	}
	return rows
}
