package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"zonewise.dev/nodes/kube"
	"zonewise.dev/nodes/workload/control"
)

// These two Services have equal pods, and get their requests at the same moments. So the forecast
// for the first also holds for the second, which the webhook's selector excludes.
const (
	rescuedService  = "lost-net"
	unhelpedService = "lost-same-zone"
)

// rescueActions keep what zonewise tells a user before and after the loss of a pod.
var rescueActions = []action{
	{podLoss - 70, "preview", (*harmRun).keepPreview},
	{podLoss + 30, "record of the rescue", (*harmRun).keepRescue},
}

// forecast has the fullest pod after the loss of a pod, as a share of its CPU limit.
type forecast struct {
	IfPodLost, WithNet *float64
}

// keepPreview tries until the Service has a forecast. It has none while its samples are older than
// the leader's last write, which may have changed the hints.
func (h *harmRun) keepPreview(service string) (string, error) {
	err := kube.Eventually(h.timeUntil(podLoss-10), func() error { return h.tryPreview(service) })
	if err != nil {
		return "", err
	}
	return "it is in `rescue/`", nil
}

func (h *harmRun) tryPreview(service string) error {
	preview := []string{"zonewise", "explain", "-A", "--safety-net"}
	text := h.files.keep("rescue/preview.json", append(preview, "-o", "json")...)
	h.files.keep("rescue/preview.txt", preview...)
	// On a busy machine, the commands can end after the loss.
	if _, err := h.readyPods(service, "2/2/2"); err != nil {
		return err
	}

	var report struct {
		SafetyNetPreview struct {
			Services []struct {
				Service string
				forecast
			}
		}
	}
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		return fmt.Errorf("the output of explain: %w", err)
	}
	h.lock.Lock()
	defer h.lock.Unlock()
	for _, it := range report.SafetyNetPreview.Services {
		if it.Service == namespace+"/"+service {
			h.forecast = &it.forecast
			return nil
		}
	}
	return errors.New("it has no forecast for the Service")
}

// keepRescue waits for the Event of the rescue, and keeps it beside the list and the page's data.
func (h *harmRun) keepRescue(service string) (string, error) {
	events := []string{"kubectl", "-n", namespace, "get", "events", "--field-selector",
		"involvedObject.kind=Service,involvedObject.name=" + service}
	var message string
	noEvent := kube.Eventually(h.timeUntil(zoneLoss-10), func() (err error) {
		message, err = kube.Run(append(events, "-o", `jsonpath={.items[?(@.reason=="BorrowingStarted")].message}`)...)
		if err == nil && message == "" {
			return errors.New("there is no Event BorrowingStarted")
		}
		return err
	})

	h.files.keep("rescue/events.txt", events...)
	h.files.keep("rescue/list.txt", "zonewise", "explain", "--live", "-n", namespace)
	h.files.keep("rescue/service.txt", "zonewise", "explain", "--live", "-n", namespace, service)
	leader, err := kube.Leader()
	if err == nil {
		err = h.files.keepStatus("rescue/service.json", leader, "services/"+namespace+"/"+service)
	}
	return strings.TrimSuffix(message, "."), errors.Join(noEvent, err)
}

// table puts the forecast beside what the counted requests imply.
func (f forecast) table(o harmOptions, timeline map[string][]moment) string {
	row := func(service string, predicted *float64) string {
		moments := o.counted(scene{from: podLoss, until: zoneLoss}, timeline[service])
		return fmt.Sprintf("| `%s` | %s | %s |\n", service, spacedPercent(predicted), spacedPercent(impliedFullest(moments)))
	}
	return "\n| the fullest pod after the loss | by the preview | by the counted requests |\n|---|--:|--:|\n" +
		row(unhelpedService, f.IfPodLost) + row(rescuedService, f.WithNet)
}

// impliedFullest is the CPU that the requests of the busiest pod need, as a share of its limit. A
// client does not learn which pod has failed it, so failed requests count for the busiest.
func impliedFullest(moments []moment) *float64 {
	answers := map[string]int{}
	most, failed, periods := 0, 0, 0
	for index, m := range moments {
		// A period counts only if one pod is missing at both of its ends. A full pod can also fail
		// its probes, and then gets no requests.
		if index == 0 || !lacksOnePod(moments[index-1]) || !lacksOnePod(m) {
			continue
		}
		periods++
		failed += m.tally.failed()
		for _, p := range m.Pods {
			for _, count := range p.Requests {
				answers[p.Name] += count
			}
			most = max(most, answers[p.Name])
		}
	}
	if periods == 0 {
		return nil
	}
	cores := float64(most+failed) * requestCost.Seconds() / (float64(periods) * control.Period.Seconds())
	return new(1000 * cores / float64(moments[0].request))
}

func lacksOnePod(m moment) bool {
	ready := slices.DeleteFunc(slices.Clone(m.Pods), func(p sampledPod) bool { return !p.IsReady })
	return len(ready) == harmPods-1
}
