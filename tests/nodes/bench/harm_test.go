package main

import (
	"encoding/json"
	"encoding/xml"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"zonewise.dev/nodes/kube"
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
	if it.harm != 10 || it.all.failed() != 21 {
		t.Errorf("%+v", it)
	}
	expect(t, "the share in zone", it.all.inZone(), 0.6)
	expect(t, "the share at the end", it.end.inZone(), 1)
}

func TestTheRatesGiveEachSceneItsLoadAndDemand(t *testing.T) {
	o := parsed(t, "-harm-demands=6:2:2 1:1:8 0:1:0").harm
	seconds := []int{0, firstMove, secondRound, secondMove, outage}
	// Six pods with 15m answer 90 requests a second.
	for name, wanted := range map[string][]float64{
		"no-hints":    {18, 32.4, 18, 5.4, 5.4},
		"new":         {18, 32.4, 0, 0, 0},
		"new-service": {32.4, 32.4, 0, 0, 0},
		"skewed":      {0, 0, 18, 0, 0},
		"far":         {0, 0, 18, 5.4, 0},
		"far-spread":  {0, 0, 15, 4.5, 0},
		"steady":      {22.5, 22.5, 22.5, 22.5, 0},
		"spot":        {0, 0, 18, 18, 0},
		"net-spot":    {18, 18, 0, 0, 0},
		"net-quiet":   {12.5, 12.5, 0, 0, 0},
		"down":        {0, 0, 0, 0, 32.4},
	} {
		index := slices.IndexFunc(o.services, func(s scene) bool { return s.name == name })
		rates := o.rates(o.services[index], 0)
		for index, second := range seconds {
			if found := rates[o.period(second)]; math.Abs(found-wanted[index]) > 1e-9 {
				t.Errorf("at second %d, zone-a sends %v to %s instead of %v", second, found, name, wanted[index])
			}
		}
	}
}

func TestTheServersNeverNeedOverHalfACore(t *testing.T) {
	o := parsed(t).harm
	for period := range o.periods() {
		millicores := 0.0
		for _, s := range o.services {
			millicores += o.traffic(s, period).load * float64(s.pods*s.request())
		}
		if millicores > 500 {
			t.Fatalf("period %d needs %.0fm", period, millicores)
		}
	}
}

func TestARunLastsFromItsFirstSceneToItsLast(t *testing.T) {
	for flags, wanted := range map[string]int{"": 1335, "-scale=0.2": 265, "-services=new,go": 750, "-services=spot": 300, "-services=down": 285} {
		o := parsed(t, strings.Fields(flags)...).harm
		if found := (o.periods() - o.firstPeriod()) * periodSeconds; found != wanted {
			t.Errorf("%q takes %d s instead of %d", flags, found, wanted)
		}
	}
}

func TestARowCountsOnlyItsOwnSeconds(t *testing.T) {
	o := parsed(t, "-services=far,down").harm
	moments := make([]moment, o.period(outage))
	for index := range moments {
		moments[index] = moment{Load: busyLoad, tally: answered(map[int]int{2: 100})}
	}
	moments[o.period(secondRound)-1].tally.timeouts = 50
	moments[o.period(secondRound)].tally.timeouts = 7
	moments[len(moments)-1].tally.answersInZone = 4
	summary := harmSummary(o, map[string][]moment{"far": moments, "down": moments}, nil)
	if !strings.Contains(summary, "| even → 10/10/80 | 60 % | 450 s | 5 s | 7 of 9007 | 99 % | 92 % |\n") || strings.Contains(summary, "`down`") {
		t.Error(summary)
	}
}

func TestTheSummaryAndThePictureOfSpotCountFromTheLoss(t *testing.T) {
	o := parsed(t, "-services=spot,net-spot").harm
	moments := make([]moment, o.periods())
	for period := range moments {
		moments[period] = moment{Load: busyLoad, tally: answered(map[int]int{2: 100})}
		if period >= o.period(netLoss) {
			moments[period].tally.answersInZone = 84
		}
	}
	moments[o.period(netLoss)-1].tally.timeouts = 50
	moments[o.period(netLoss)].tally.timeouts = 7
	timeline := map[string][]moment{netSpotService: moments}
	if summary := harmSummary(o, timeline, nil); !strings.Contains(summary, "| 255 s | 5 s | 7 of 5107 | 84 % | 84 % |\n") {
		t.Error(summary)
	}
	var picture struct {
		Texts []string `xml:"g>text"`
	}
	if err := xml.Unmarshal([]byte(spotChart(o, timeline).svg()), &picture); err != nil {
		t.Fatal(err)
	}
	results := picture.Texts[len(picture.Texts)-3:]
	if !slices.Equal(results, []string{"84 % in zone", "harm for 5 s of 255", "failed requests: 7"}) {
		t.Error(results)
	}
}

func TestALostPodIsReplacedOnlyByAReadyPodInTheFirstZone(t *testing.T) {
	// Each letter is the zone of a pod. A capital one is not ready.
	for pods, wanted := range map[string]bool{"aaabbc": true, "aaabbC": true, "aaAbbc": false, "aabbbc": false, "aabbcc": false, "aabbc": false} {
		var endpoints []kube.Endpoint
		for _, letter := range strings.Split(pods, "") {
			endpoint := kube.Endpoint{Zone: "zone-" + strings.ToLower(letter)}
			endpoint.Conditions.Ready = letter == strings.ToLower(letter)
			endpoints = append(endpoints, endpoint)
		}
		if err := isReplaced(endpoints); (err == nil) != wanted {
			t.Errorf("%s gives %v", pods, err)
		}
	}
}

func TestTheSafetyNetReachesOnlyItsOwnServices(t *testing.T) {
	for _, s := range parsed(t).harm.services {
		manifest := s.manifest(s.name)
		isExempt := strings.Contains(manifest, withoutZonewise) || !strings.Contains(manifest, "PreferSameZone")
		if isExempt == strings.HasPrefix(s.name, "net-") {
			t.Error(manifest)
		}
	}
}

func TestTheSpreadComesFromExplainOrIsAnError(t *testing.T) {
	if spread, err := safeSpread(`{"services": [{"spread": {"percent": 0, "safe": {"percent": 56}}}]}`); spread != "56%" || err != nil {
		t.Error(spread, err)
	}
	for _, report := range []string{"", `{"services": []}`, `{"services": [{"spread": {"percent": 70}}]}`} {
		if spread, err := safeSpread(report); err == nil {
			t.Errorf("%q gives %s", report, spread)
		}
	}
}

func TestAnAnswerOfAPodThatHasEndedKeepsItsZone(t *testing.T) {
	r := reading{results: map[string]control.Results{"zone-a": {"web": {Answers: map[string]int{"gone": 3}}}}}
	expect(t, "the share in zone", r.moment("web", map[string]string{"gone": "zone-a"}).InZone, 1)
}

func TestAPartRunsOnlyWithOneOfItsServices(t *testing.T) {
	all := len(scenes(evenClients, evenClients, evenClients))
	for flags, wanted := range map[string][2]int{
		"":                          {all, len(allServices)},
		"-parts=harm":               {all, 0},
		"-parts=balance":            {0, len(allServices)},
		"-services=new,pool-5m":     {1, 2},
		"-services=forever":         {0, 1},
		"-services=new-service":     {1, 0},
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

func TestTheChartOfHarmMarksEachHarmfulPeriodOfTheFirstRound(t *testing.T) {
	o := parsed(t, "-services=no-hints,go").harm
	moments := make([]moment, o.periods())
	for _, second := range []int{0, secondRound - periodSeconds, secondRound} {
		moments[o.period(second)].IsHarmful = true
	}
	svg := harmChart(o, map[string][]moment{"no-hints": moments, "go": moments}).svg()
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
	if err := json.Unmarshal([]byte(`{"web-1": {"containers": [{"usage": {"cpu": "12m"}}]}}`), &r.samples); err != nil {
		t.Fatal(err)
	}
	m := r.moment("web", map[string]string{})
	m.request = podMillicores
	expect(t, "the fullest pod", m.fullest(), 0.8)
	if line := timelineLine(m); m.Hints != "a:b" || !strings.HasSuffix(line, "  other: o | weights: w\n") {
		t.Error(line)
	}
}
