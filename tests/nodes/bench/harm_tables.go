package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

func progressHeader(services []harmService) string {
	header := "Each cell has the traffic in zone and the fullest pod's share of its limit. ! marks harm.\nphase       second"
	for _, service := range services {
		header += fmt.Sprintf(" %12s", service.name)
	}
	return header + "\n"
}

// progressLine shows all Services in one period.
func progressLine(moments []moment) string {
	line := fmt.Sprintf("%-11s %6d", moments[0].Phase, moments[0].PhaseSecond)
	for _, m := range moments {
		line += fmt.Sprintf(" %12s", fmt.Sprintf("%s%s %4s", harmMark(m), percent(m.InZone), percent(m.fullest())))
	}
	return line + "\n"
}

func harmMark(m moment) string {
	if m.IsHarmful {
		return "!"
	}
	return ""
}

func p99Text(t tally) string {
	if p99 := t.p99(); p99 != nil {
		return fmt.Sprint(*p99, " ms")
	}
	if t.requests() == 0 {
		return "-"
	}
	return "failed"
}

func timelineFile(service harmService) string {
	return "timeline/" + service.name + ".txt"
}

const timelineFormat = "%-8v %-11v %6v %4v %4v %7v %7v %4v %6v  %-29v  %-29v  %v\n"

var timelineHeader = fmt.Sprintf(timelineFormat,
	"time", "phase", "second", "load", "harm", "in zone", "p99", "slow", "failed", "each pod's CPU, of its limit", "hints", "annotations")

func timelineLine(m moment) string {
	var used []string
	for _, p := range m.Pods {
		used = append(used, fmt.Sprintf("%4s", percent(p.used())))
	}
	var annotations []string
	for _, slice := range slices.Sorted(maps.Keys(m.Annotations)) {
		for _, key := range slices.Sorted(maps.Keys(m.Annotations[slice])) {
			annotations = append(annotations, strings.TrimPrefix(key, "zonewise.dev/")+": "+m.Annotations[slice][key])
		}
	}
	return fmt.Sprintf(timelineFormat, m.Time.Format(time.TimeOnly), m.Phase, m.PhaseSecond, percent(&m.Load), harmMark(m), percent(m.InZone),
		p99Text(m.tally), m.Slow, m.Timeouts+m.Errors, strings.Join(used, " "), m.Hints, strings.Join(annotations, " | "))
}

func momentsOf(moments []moment, p phase) []moment {
	var found []moment
	for _, m := range moments {
		if m.Phase == p.name {
			found = append(found, m)
		}
	}
	return found
}

// harmSummary has a Markdown table for each phase that has begun.
func harmSummary(o harmOptions, timeline map[string][]moment) string {
	var text strings.Builder
	fmt.Fprintf(&text, "`harm` adds up the periods of %d s in which over %d %% of the requests took more than %d ms or failed.\n",
		periodSeconds, harmfulPercent, slowMilliseconds)
	text.WriteString("`until` is the end of the last such period. `at the end` is the traffic in zone in the last minute of the phase.\n")
	for _, service := range o.services {
		if service.course != followsPhases {
			fmt.Fprintf(&text, "%s departs from the phases: %s.\n", service.name, service.title)
		}
	}
	text.WriteString(validity(timeline))
	for _, p := range o.phases {
		if len(momentsOf(timeline[o.services[0].name], p)) == 0 {
			continue
		}
		load := percent(&p.firstLoad)
		if p.lastLoad != p.firstLoad {
			load += " to " + percent(&p.lastLoad)
		}
		fmt.Fprintf(&text, "\n%s: %d s at %s of the limit, with clients %s\n\n", p.name, p.seconds(), load, p.demand)
		line := func(cells ...any) {
			fmt.Fprintf(&text, "| %-11v | %7v | %10v | %7v | %8v | %8v | %6v | %5v | %5v |\n", cells...)
		}
		line("Service", "in zone", "at the end", "p99", "requests", "timeouts", "errors", "harm", "until")
		line("---", "--:", "--:", "--:", "--:", "--:", "--:", "--:", "--:")
		for _, service := range o.services {
			it := harmOf(momentsOf(timeline[service.name], p))
			until := "-"
			if it.harm > 0 {
				until = fmt.Sprint(it.harmUntil, " s")
			}
			line(service.name, percent(it.all.inZone()), percent(it.end.inZone()), p99Text(it.all),
				it.all.requests(), it.all.timeouts, it.all.errors, fmt.Sprint(it.harm, " s"), until)
		}
	}
	return text.String()
}

// validity says whether the machine itself may have spoiled the results.
func validity(timeline map[string][]moment) string {
	var delay int64
	for _, moments := range timeline {
		for _, m := range moments {
			delay = max(delay, m.DelayMilliseconds)
		}
	}
	text := fmt.Sprintf("The clients sent each request at most %d ms late. ", delay)
	if sameZone := harmOf(timeline[sameZoneService]).all; sameZone.answersInZone < sameZone.answers {
		text += "**Traffic of " + sameZoneService + " left its zone: a node ignored the hints.** "
	}
	control, hasControl := timeline[controlService]
	switch {
	case !hasControl:
		return text + "The control, " + controlService + ", did not run.\n"
	case harmOf(control).harm > 0:
		return text + "**The control, " + controlService + ", shows harm: the machine was too busy.**\n"
	}
	return text + "The control, " + controlService + ", shows no harm.\n"
}
