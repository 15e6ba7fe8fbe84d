package main

import (
	"fmt"

	"zonewise.dev/nodes/kube"
)

const (
	autoscalerTarget = "{type: Utilization, averageUtilization: 70}"
	// burstableLimit is the CPU limit of an autoscaled pod, in requests.
	burstableLimit = 2
	// loadRise is the second from which the clients send risenLoad.
	loadRise = 60
	// risenLoad needs seven or eight pods, so a zone keeps two. Those run near their request, but
	// at less than half of their limit, and need no help.
	risenLoad = 0.85
	// poolWindows is so long that a new pod stays nearly idle for its first samples.
	poolWindows = 5
)

// autoscaledScenes returns the rows of an ordinary Deployment, which the safety net should leave
// alone. They end before a zone goes dark.
func autoscaledScenes() []scene {
	row := scene{
		steps:   []step{{0, busyLoad, evenClients}, {loadRise, risenLoad, evenClients}},
		actions: []action{{zoneLoss - 10, "count of the pods", (*harmRun).checkGrowth}},
		from:    loadRise, until: zoneLoss, millicores: quietMillicores,
	}
	var rows []scene
	for _, it := range forEachRouter("scaled", row) {
		if it.distribution != "" {
			it.isAutoscaled = true
			it.lifetime = poolWindows
			rows = append(rows, it)
		}
	}
	return rows
}

// checkGrowth fails unless the autoscaler has added pods.
func (h *harmRun) checkGrowth(service string) (string, error) {
	slices, err := readSlices(h.proxy)
	if err != nil {
		return "", err
	}
	ready := kube.Ready(slices, service)
	if len(ready) <= harmPods {
		return "", fmt.Errorf("the autoscaler has added no ready pod to %s", podsByZone(ready))
	}
	return "the autoscaler has taken them to " + podsByZone(ready), nil
}
