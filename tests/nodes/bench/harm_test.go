package main

import (
	"encoding/json"
	"encoding/xml"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"zonewise.dev/nodes/workload/control"
)

// answered is a tally of answers from the client's own zone.
func answered(latencies map[int]int) tally {
	t := tally{latencies: latencies}
	for _, answers := range latencies {
		t.answers += answers
		t.answersInZone += answers
	}
	return t
}

func parsed(t *testing.T, flags ...string) options {
	t.Helper()
	o, err := parseOptions(flags, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestHarmNeedsOverFivePercentOfSlowOrFailedRequests(t *testing.T) {
	for _, it := range []struct {
		latencies        map[int]int
		timeouts, errors int
		isHarmful        bool
	}{
		{nil, 0, 0, false},
		{map[int]int{1000: 100}, 0, 0, false},
		{map[int]int{5: 95, 1001: 5}, 0, 0, false},
		{map[int]int{5: 94, 1001: 6}, 0, 0, true},
		{map[int]int{5: 95}, 5, 0, false},
		{map[int]int{5: 94, 1500: 2}, 2, 2, true},
		{nil, 1, 0, true},
	} {
		period := answered(it.latencies)
		period.add(tally{timeouts: it.timeouts, errors: it.errors})
		if period.isHarmful() != it.isHarmful {
			t.Errorf("%+v", it)
		}
	}
}

func TestFailedRequestsAreTheSlowestInTheP99(t *testing.T) {
	for timeouts, wanted := range []string{"3 ms", "700 ms", "failed"} {
		period := answered(map[int]int{3: 99 - timeouts, 700: 1})
		period.timeouts = timeouts
		if found := p99Text(period); found != wanted {
			t.Errorf("%d timeouts give %s instead of %s", timeouts, found, wanted)
		}
	}
}

func TestAPeriodCountsTheRequestsOfAllZonesTogether(t *testing.T) {
	zoneOf := map[string]string{"a": "zone-a", "b": "zone-b"}
	var period tally
	period.add(tallyOf(control.Result{Answers: map[string]int{"a": 60, "b": 30}, Latencies: map[int]int{2: 90}}, "zone-a", zoneOf))
	period.add(tallyOf(control.Result{Answers: map[string]int{"b": 10}, Latencies: map[int]int{2: 10}, Timeouts: 5}, "zone-b", zoneOf))
	expect(t, "the share in zone", period.inZone(), 0.7)
	if period.requests() != 105 || period.isHarmful() {
		t.Errorf("%+v", period)
	}
}

func TestHarmAddsUpPeriodsAndTheEndIsTheLastMinute(t *testing.T) {
	moments := make([]moment, 24)
	for index := range moments {
		moments[index].tally = answered(map[int]int{2: 100})
		if index < 12 {
			moments[index].tally.answersInZone = 20
		}
	}
	moments[1].tally.timeouts = 10
	moments[2].tally.timeouts = 1
	moments[6].tally.errors = 10
	it := harmOf(moments)
	if it.harm != 10 || it.harmUntil != 35 || it.all.timeouts != 11 {
		t.Errorf("%+v", it)
	}
	expect(t, "the share in zone", it.all.inZone(), 0.6)
	expect(t, "the share at the end", it.end.inZone(), 1)
}

func TestTheRatesGiveEachServiceItsLoadAndDemand(t *testing.T) {
	o := parsed(t, "-seconds=5:10:5:5:5:5", "-warm-up=5s", "-harm-demands=6:2:2 1:1:8 0:1:0").harm
	// Six pods with 25m answer 150 requests a second. The ramp's two periods have loads of 32 and 52 %.
	for name, wanted := range map[string][]float64{
		"new":          {19.8, 19.8, 28.8, 46.8, 55.8, 9.3, 0, 0},
		"starts-busy":  {31, 31, 31, 31, 31, 9.3, 0, 0},
		"starts-quiet": {11, 11, 11, 11, 11, 11, 11, 0},
		"target-step":  {19.8, 19.8, 19.8, 19.8, 19.8, 19.8, 19.8, 55.8},
	} {
		index := slices.IndexFunc(o.services, func(s harmService) bool { return s.name == name })
		found := o.rates(o.services[index], 0)
		if !slices.EqualFunc(found, wanted, func(a, b float64) bool { return math.Abs(a-b) < 1e-9 }) {
			t.Errorf("zone-a sends %v to %s instead of %v", found, name, wanted)
		}
	}
}

func TestTheScaleLeavesEachPhaseAPeriodAndSparesTheWarmUp(t *testing.T) {
	var seconds []int
	for _, p := range parsed(t, "-scale=0.1", "-warm-up=1m").harm.phases {
		seconds = append(seconds, p.seconds())
	}
	if !slices.Equal(seconds, []int{60, 10, 30, 5, 60, 10, 15}) {
		t.Error(seconds)
	}
}

func TestAPartRunsOnlyWithOneOfItsServices(t *testing.T) {
	for flags, wanted := range map[string][2]int{
		"":                          {len(harmServices), len(allServices)},
		"-parts=harm":               {len(harmServices), 0},
		"-parts=balance":            {0, len(allServices)},
		"-services=new,pool-5m":     {1, 2},
		"-services=forever":         {0, 1},
		"-services=starts-busy":     {1, 0},
		"-parts=harm -services=new": {1, 0},
	} {
		o := parsed(t, strings.Fields(flags)...)
		if found := [2]int{len(o.harm.services), len(o.services)}; found != wanted {
			t.Errorf("%q selects %v Services instead of %v", flags, found, wanted)
		}
	}
	if _, err := parseOptions([]string{"-parts=harm", "-services=forever"}, io.Discard); err == nil {
		t.Error("a Service of the other part is accepted")
	}
}

func TestTheChartOfHarmMarksEachHarmfulPeriodAfterTheWarmUp(t *testing.T) {
	o := parsed(t, "-services=target", "-warm-up=5s").harm
	svg := harmChart(o, map[string][]moment{"target": {{IsHarmful: true}, {}, {IsHarmful: true}, {}, {IsHarmful: true}}})
	var picture struct {
		Paths []struct {
			Class string `xml:"class,attr"`
			Data  string `xml:"d,attr"`
		} `xml:"g>path"`
	}
	if err := xml.Unmarshal([]byte(svg), &picture); err != nil {
		t.Fatal(err)
	}
	marks := 0
	for _, path := range picture.Paths {
		if path.Class == "harm" {
			marks += strings.Count(path.Data, "M")
		}
	}
	if marks != 2 {
		t.Errorf("%d marks", marks)
	}
}

func TestAMomentHasZonewisesAnnotationsAndEachPodsSample(t *testing.T) {
	var r reading
	err := json.Unmarshal([]byte(`[{
		"metadata": {
			"name": "web-x", "labels": {"kubernetes.io/service-name": "web"},
			"annotations": {"zonewise.dev/weights": "w", "zonewise.dev/other": "o", "example.com/foreign": "f"}
		},
		"endpoints": [{"zone": "zone-a", "conditions": {"ready": true}, "targetRef": {"name": "web-1"}, "hints": {"forZones": [{"name": "zone-b"}]}}]
	}]`), &r.slices)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(`{"web-1": {"containers": [{"usage": {"cpu": "20m"}}]}}`), &r.samples); err != nil {
		t.Fatal(err)
	}
	m := r.moment("web")
	expect(t, "the fullest pod", m.fullest(), 0.8)
	if line := timelineLine(m); m.Hints != "a:b" || !strings.HasSuffix(line, "  other: o | weights: w\n") {
		t.Error(line)
	}
}
