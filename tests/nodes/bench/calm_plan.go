package main

const (
	// calmLoad puts the pod that is left alone in its zone at 128 %, and five even pods at 77 %.
	calmLoad = 0.64
	// calmSeconds leaves the safety net 25 minutes in which to take back its help.
	calmSeconds = podLoss + 25*60

	calmControlService = "calm-no-hints"
)

var calmPart = scenePart{
	name:      "calm",
	controls:  []string{calmControlService},
	keepUntil: calmSeconds,
	legend: func(harmOptions) string {
		return "Each row begins with the loss of the pod. After that, neither the pods nor the clients change."
	},
}

// calmScenes returns the rows in which a pod is lost for good, and then nothing changes.
func calmScenes() []scene {
	var rows []scene
	for _, router := range []service{
		{name: calmControlService, title: "no hints", pods: harmPods, isKubernetes: true},
		{name: "calm-net", title: "the safety net", pods: harmPods, distribution: "PreferSameZone"},
	} {
		rows = append(rows, scene{
			service: router, steps: []step{{0, calmLoad, evenClients}}, millicores: quietMillicores,
			actions: []action{{podLoss, "loss", (*harmRun).loseFirstPod}}, from: podLoss, until: calmSeconds,
		})
	}
	return rows
}
