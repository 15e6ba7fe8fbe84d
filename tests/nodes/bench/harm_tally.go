package main

import (
	"maps"
	"slices"
	"time"

	"zonewise.dev/nodes/workload/control"
)

const (
	periodSeconds = int(control.Period / time.Second)
	// A period is harmful if over harmfulPercent of its requests fail or take more than slowMilliseconds.
	harmfulPercent   = 5
	slowMilliseconds = 1000
	// endPeriods is the end of a scene: its last minute.
	endPeriods = int(time.Minute / control.Period)
)

// tally counts what became of requests.
type tally struct {
	answers       int
	answersInZone int
	// latencies maps milliseconds to the number of answers that took so long.
	latencies map[int]int
	timeouts  int
	errors    int
}

// tallyOf counts the result of the client in one zone.
func tallyOf(result control.Result, zone string, zoneOf map[string]string) tally {
	t := tally{latencies: result.Latencies, timeouts: result.Timeouts, errors: result.Errors}
	for pod, answers := range result.Answers {
		t.answers += answers
		if zoneOf[pod] == zone {
			t.answersInZone += answers
		}
	}
	return t
}

func (t *tally) add(other tally) {
	t.answers += other.answers
	t.answersInZone += other.answersInZone
	t.timeouts += other.timeouts
	t.errors += other.errors
	if t.latencies == nil {
		t.latencies = map[int]int{}
	}
	for milliseconds, answers := range other.latencies {
		t.latencies[milliseconds] += answers
	}
}

func (t tally) failed() int {
	return t.timeouts + t.errors
}

func (t tally) requests() int {
	return t.answers + t.failed()
}

// inZone is a share of the answers, because a client does not learn which pod has failed it.
func (t tally) inZone() *float64 {
	if t.answers == 0 {
		return nil
	}
	return new(float64(t.answersInZone) / float64(t.answers))
}

func (t tally) slow() int {
	slow := 0
	for milliseconds, answers := range t.latencies {
		if milliseconds > slowMilliseconds {
			slow += answers
		}
	}
	return slow
}

func (t tally) isHarmful() bool {
	return (t.slow()+t.failed())*100 > t.requests()*harmfulPercent
}

// p99 returns the milliseconds within which 99 % of the requests had their answer. It is nil if they never had.
func (t tally) p99() *int {
	answered := 0
	for _, milliseconds := range slices.Sorted(maps.Keys(t.latencies)) {
		answered += t.latencies[milliseconds]
		if answered*100 >= t.requests()*99 {
			return &milliseconds
		}
	}
	return nil
}

// harmOutcome sums up consecutive periods of one Service.
type harmOutcome struct {
	all tally
	end tally
	// harm is the length of all harmful periods, in seconds.
	harm int
}

func harmOf(moments []moment) harmOutcome {
	var result harmOutcome
	for index, m := range moments {
		result.all.add(m.tally)
		if index >= len(moments)-endPeriods {
			result.end.add(m.tally)
		}
		if m.tally.isHarmful() {
			result.harm += periodSeconds
		}
	}
	return result
}
