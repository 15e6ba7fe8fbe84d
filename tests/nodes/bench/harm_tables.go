package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

func progressHeader(scenes []scene) string {
	header := "Each cell has the traffic in zone and the fullest pod's share of its CPU request. ! marks harm.\nsecond"
	for _, s := range scenes {
		header += fmt.Sprintf(" %*s", cellWidth(s.name), s.name)
	}
	return header + "\n"
}

// progressLine shows all Services in one period.
func progressLine(moments []moment) string {
	line := fmt.Sprintf("%6d", moments[0].Second)
	for _, m := range moments {
		cell := ""
		if m.Load > 0 {
			cell = fmt.Sprintf("%s%s %4s", harmMark(m), percent(m.InZone), percent(m.fullest()))
		}
		line += fmt.Sprintf(" %*s", cellWidth(m.Service), cell)
	}
	return line + "\n"
}

func cellWidth(service string) int {
	return max(len(service), len("!100% 100%"))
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

func timelineFile(s scene) string {
	return "timeline/" + s.name + ".txt"
}

const timelineFormat = "%-8v %6v %-8v %4v %4v %7v %7v %4v %6v  %-35v  %-29v  %v\n"

var timelineHeader = fmt.Sprintf(timelineFormat,
	"time", "second", "clients", "load", "harm", "in zone", "p99", "slow", "failed", "each pod's CPU; * is not ready", "hints", "annotations")

func timelineLine(m moment) string {
	var used []string
	for _, p := range m.Pods {
		mark := "*"
		if p.IsReady {
			mark = " "
		}
		used = append(used, fmt.Sprintf("%4s%s", percent(m.used(p)), mark))
	}
	var annotations []string
	for _, slice := range slices.Sorted(maps.Keys(m.Annotations)) {
		for _, key := range slices.Sorted(maps.Keys(m.Annotations[slice])) {
			annotations = append(annotations, strings.TrimPrefix(key, "zonewise.dev/")+": "+m.Annotations[slice][key])
		}
	}
	return fmt.Sprintf(timelineFormat, m.Time.Format(time.TimeOnly), m.Second, m.Demand, percent(&m.Load), harmMark(m), percent(m.InZone),
		p99Text(m.tally), m.Slow, m.tally.failed(), strings.Join(used, " "), m.Hints, strings.Join(annotations, " | "))
}

// spacedPercent writes a share as the docs do.
func spacedPercent(share *float64) string {
	return strings.Replace(percent(share), "%", " %", 1)
}

// clientsText lists the zones' shares in the steps of a scene, as in "even → 60/20/20".
func clientsText(s scene) string {
	var texts []string
	for _, step := range s.steps {
		text := strings.ReplaceAll(step.demand.String(), ":", "/")
		if slices.Equal(step.demand, evenClients) {
			text = "even"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " → ")
}

// harmSummary has a row for each scene that has begun, and the notes of the actions.
func harmSummary(o harmOptions, timeline map[string][]moment, notes []string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "*Harm* adds up the periods of %d s in which over %d %% of the requests took more than %d ms or failed.\n",
		periodSeconds, harmfulPercent, slowMilliseconds)
	text.WriteString(validity(o, timeline))
	text.WriteString("\n| scene | clients | load | length | harm | failed requests | in zone | in its last minute |\n")
	text.WriteString("|---|---|--:|--:|--:|--:|--:|--:|\n")
	for _, s := range o.services {
		moments := o.counted(s, timeline[s.name])
		if len(moments) == 0 {
			continue
		}
		it := harmOf(moments)
		fmt.Fprintf(&text, "| `%s`: %s | %s | %s | %d s | %d s | %d of %d | %s | %s |\n", s.name, s.title, clientsText(s), spacedPercent(&moments[0].Load),
			len(moments)*periodSeconds, it.harm, it.all.failed(), it.all.requests(), spacedPercent(it.all.inZone()), spacedPercent(it.end.inZone()))
	}
	fmt.Fprintf(&text, "\n%s\nThe safety net is `%s`.\n", o.part.legend(o), safetyNet)
	for _, note := range notes {
		fmt.Fprintf(&text, "- %s.\n", note)
	}
	return text.String()
}

// validity says whether the machine itself may have spoiled the results.
func validity(o harmOptions, timeline map[string][]moment) string {
	var delay int64
	for _, moments := range timeline {
		for _, m := range moments {
			delay = max(delay, m.DelayMilliseconds)
		}
	}
	text := fmt.Sprintf("The clients sent each request at most %d ms late. ", delay)
	for _, before := range o.part.localRows {
		if all := harmOf(o.counted(before, timeline[before.name])).all; all.answersInZone < all.answers {
			text += "**Traffic of " + before.name + " left its zone while all was even: a node ignored the hints.** "
		}
	}
	var verdicts []string
	for _, name := range o.part.controls {
		control, hasControl := timeline[name]
		switch {
		case !hasControl:
			verdicts = append(verdicts, "The control "+name+" did not run.")
		case harmOf(control).harm > 0:
			verdicts = append(verdicts, "**The control "+name+" shows harm: the machine was too busy.**")
		default:
			verdicts = append(verdicts, "The control "+name+" shows no harm.")
		}
	}
	return text + strings.Join(verdicts, " ") + "\n"
}
