package main

import (
	"slices"
	"strings"
	"testing"
)

func TestThePartLossRunsByDefaultOrAlone(t *testing.T) {
	for flags, wanted := range map[string]int{"": 10, "-parts=loss": 10, "-parts=harm,balance": 0, "-services=new": 0, "-services=new,dark-net": 1} {
		if found := len(parsed(t, strings.Fields(flags)...).loss.services); found != wanted {
			t.Errorf("%q selects %d Services instead of %d", flags, found, wanted)
		}
	}
	if o := parsed(t, "-parts=loss"); len(o.harm.services)+len(o.services) > 0 {
		t.Errorf("another part runs too: %+v", o)
	}
}

func TestTheLostPodOverloadsOnlyItsOwnZone(t *testing.T) {
	o := parsed(t, "-services=lost-net").loss
	s := o.services[0]
	capacity := float64(s.request()) / 1000 / requestCost.Seconds()
	for zone, it := range []struct{ pods, load float64 }{{1, 1.11}, {2, 0.2775}, {2, 0.2775}} {
		rate := o.rates(s, zone)[o.period(podLoss)]
		expect(t, "the load in "+zones[zone], new(rate/it.pods/capacity), it.load)
	}
}

func TestOnlyTheRowsOfTheDarkZoneLeaveOutItsClients(t *testing.T) {
	for _, scale := range []string{"-scale=1", "-scale=1.3"} {
		all := parsed(t, scale)
		for _, o := range []harmOptions{all.harm, all.loss} {
			for _, s := range o.services {
				wanted := zones
				if strings.HasPrefix(s.name, "dark-") {
					wanted = []string{"zone-a", "zone-b"}
				}
				for period := o.period(s.from); period < o.period(s.until); period++ {
					if found := o.liveZones(period); !slices.Equal(found, wanted) {
						t.Fatalf("with %s, period %d of %s counts %v", scale, period, s.name, found)
					}
				}
			}
		}
	}
}

func TestEachSceneHasOneServiceUnderTheSafetyNet(t *testing.T) {
	var found []string
	for _, s := range lossScenes() {
		manifest := s.manifest(s.name)
		if !strings.Contains(manifest, withoutZonewise) && strings.Contains(manifest, "PreferSameZone") {
			found = append(found, s.name)
		}
	}
	if !slices.Equal(found, []string{"lost-net", "dark-net", "scaled-net"}) {
		t.Error(found)
	}
}

func TestTheFullestPodCountsFailedRequestsWhileOnePodIsMissing(t *testing.T) {
	period := func(ready, answers, failed int) moment {
		m := moment{request: 25, tally: tally{timeouts: failed}, Pods: slices.Repeat([]sampledPod{{IsReady: true}}, ready)}
		m.Pods[0].Name = "busiest"
		m.Pods[0].Requests = map[string]int{"zone-a": answers}
		return m
	}
	moments := []moment{period(6, 70, 0), period(5, 90, 0), period(5, 125, 20), period(5, 125, 30), period(4, 10, 0)}
	expect(t, "the fullest pod", impliedFullest(moments), 1.2)
	if found := impliedFullest(moments[:2]); found != nil {
		t.Errorf("the period of the loss gives %v", *found)
	}
}

func TestOnlyHarmToARouterThatALossSparesBlamesTheMachine(t *testing.T) {
	o := parsed(t).loss
	var controls []string
	for _, s := range o.services {
		timeline := map[string][]moment{s.name: {{tally: tally{timeouts: 9}}}}
		if strings.Contains(validity(o, timeline), "too busy") {
			controls = append(controls, s.name)
		}
	}
	if !slices.Equal(controls, []string{"lost-no-hints", "dark-same-zone"}) {
		t.Error(controls)
	}
}
