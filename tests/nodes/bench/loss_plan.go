package main

import (
	"fmt"
	"slices"

	"zonewise.dev/nodes/kube"
)

// These are seconds of the part loss.
const (
	// podLoss comes after four windows, in which zonewise measures the Services.
	podLoss = 240
	// zoneLoss ends the rows of the lost pod. A pod at 111 % of its limit lets requests time out after about 20 s.
	zoneLoss = podLoss + 75
	// lossSeconds has the 50 s after which a silent node is NotReady, and the 40 s in which Kubernetes marks its pods.
	lossSeconds = zoneLoss + 115
)

const (
	// unevenLoad puts the two pods of the first zone at 56 % under unevenClients, and one alone at 111 %.
	unevenLoad = 0.37
	// otherPods delay Kubernetes, which marks about ten pods of a dead node unready in a second.
	otherPods = 400
)

var unevenClients = demand{50, 25, 25}

var lossPart = scenePart{
	name:     "loss",
	controls: []string{"lost-no-hints", "dark-same-zone"},
	localRows: []scene{
		{service: service{name: "lost-same-zone"}, until: podLoss},
		{service: service{name: "dark-same-zone"}, until: zoneLoss},
	},
	keepUntil: zoneLoss,
	legend: func(harmOptions) string {
		return fmt.Sprintf("Each row begins with its loss, or with the rise of its load. The dark zone has %d other pods, and its clients do not count.", otherPods)
	},
}

// lossScenes returns the rows of a lost pod under uneven clients, of a dark zone, and of an autoscaler.
func lossScenes() []scene {
	lost := scene{
		steps: []step{{0, unevenLoad, unevenClients}}, millicores: quietMillicores,
		actions: []action{{podLoss, "loss", (*harmRun).loseFirstPod}}, from: podLoss, until: zoneLoss,
	}
	dark := scene{
		steps: []step{{0, busyLoad, evenClients}}, goesDark: true,
		actions: []action{{zoneLoss, "dark zone", (*harmRun).loseLastZone}}, from: zoneLoss, until: lossSeconds,
	}
	rows := slices.Concat(forEachRouter("lost", lost), forEachRouter("dark", dark), autoscaledScenes())
	for index, row := range rows {
		if row.name == rescuedService {
			rows[index].actions = slices.Concat(row.actions, rescueActions)
		}
	}
	return rows
}

func forEachRouter(prefix string, row scene) []scene {
	var rows []scene
	for _, router := range []service{
		{name: prefix + "-no-hints", title: "no hints", isKubernetes: true},
		{name: prefix + "-same-zone", title: "PreferSameZone", isKubernetes: true, distribution: "PreferSameZone"},
		{name: prefix + "-opt-in", title: "Overlap", annotations: kube.OverlapAsMode},
		{name: prefix + "-net", title: "the safety net", distribution: "PreferSameZone"},
	} {
		row.service = router
		row.pods = harmPods
		rows = append(rows, row)
	}
	return rows
}

// isDark says whether the last zone is gone in a period.
func (o harmOptions) isDark(period int) bool {
	return slices.ContainsFunc(o.services, func(s scene) bool { return s.goesDark && period >= o.period(s.from) })
}

// liveZones returns the zones whose clients count in a period.
func (o harmOptions) liveZones(period int) []string {
	if o.isDark(period) {
		return zones[:len(zones)-1]
	}
	return zones
}
