package main

import (
	"fmt"
	"math"
	"strings"
	"text/tabwriter"
)

// settledFrom is the first minute of a phase that counts as settled. The loop needs five windows before it acts.
const settledFrom = 8

func percent(share *float64) string {
	if share == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f%%", *share*100)
}

func signedPercent(overload *float64) string {
	if overload == nil {
		return "-"
	}
	return fmt.Sprintf("%+d%%", int(math.Round(*overload*100)))
}

func tableHeader(o options) string {
	header := "Each cell has the traffic in zone and the busiest pod's overload, as the clients counted them. ! marks failed requests.\nphase minute"
	for _, service := range o.services {
		header += fmt.Sprintf(" %12s", service.name)
	}
	return header + "\n"
}

// tableLine shows the rows of one minute.
func tableLine(rows []row) string {
	line := fmt.Sprintf("%5d %6d", rows[0].Phase, rows[0].PhaseMinute)
	for _, r := range rows {
		cell := fmt.Sprintf("%s %5s", percent(r.InZone), signedPercent(r.Busiest))
		if r.Errors > 0 {
			cell = "!" + cell
		}
		line += fmt.Sprintf(" %12s", cell)
	}
	return line + "\n"
}

// serviceTables shows each Service's minutes, with what zonewise said and stored.
func serviceTables(o options, rows []row) string {
	var text strings.Builder
	for _, service := range o.services {
		fmt.Fprintf(&text, "%s: %s\n", service.name, service.title)
		table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "phase\tminute\tin zone\tbusiest\tby CPU\treported\terrors\tmeasured demand\thints\tnote\tstored weights")
		for _, r := range rowsOf(rows, service.name) {
			fmt.Fprintf(table, "%d\t%d\t%s\t%s\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", r.Phase, r.PhaseMinute, percent(r.InZone),
				signedPercent(r.Busiest), signedPercent(r.BusiestByCPU), signedPercent(r.Reported), r.Errors,
				shares(r.Demand), r.Hints, r.Note, r.Weights)
		}
		table.Flush()
		text.WriteString("\n")
	}
	return text.String()
}

func shares(byZone map[string]float64) string {
	if byZone == nil {
		return "-"
	}
	var parts []string
	for _, zone := range zones {
		parts = append(parts, fmt.Sprintf("%.0f", byZone[zone]*100))
	}
	return strings.Join(parts, "/")
}

func rowsOf(rows []row, service string) []row {
	var found []row
	for _, r := range rows {
		if r.Service == service {
			found = append(found, r)
		}
	}
	return found
}

// outcome sums up one phase of one Service. The peak and the errors cover all its minutes, and the rest the settled ones.
type outcome struct {
	peak         *float64
	errors       int
	inZone       *float64
	busiest      *float64
	busiestByCPU *float64
	reported     *float64
	// hidden is the most by which the reported overload stayed below that of the CPU in one minute.
	hidden *float64
}

func outcomeOf(rows []row, phase int) outcome {
	var result outcome
	var inZone, busiest, byCPU, reported []float64
	for _, r := range rows {
		if r.Phase != phase {
			continue
		}
		result.peak = higher(result.peak, r.Busiest)
		result.errors += r.Errors
		if r.PhaseMinute < settledFrom {
			continue
		}
		inZone = appendKnown(inZone, r.InZone)
		busiest = appendKnown(busiest, r.Busiest)
		byCPU = appendKnown(byCPU, r.BusiestByCPU)
		reported = appendKnown(reported, r.Reported)
		if r.BusiestByCPU != nil {
			// A minute without a reported figure hides the whole overload.
			hidden := *r.BusiestByCPU
			if r.Reported != nil {
				hidden = max(hidden-*r.Reported, 0)
			}
			result.hidden = higher(result.hidden, &hidden)
		}
	}
	result.inZone = mean(inZone)
	result.busiest = mean(busiest)
	result.busiestByCPU = mean(byCPU)
	result.reported = mean(reported)
	return result
}

func appendKnown(values []float64, value *float64) []float64 {
	if value == nil {
		return values
	}
	return append(values, *value)
}

func higher(a, b *float64) *float64 {
	if a == nil || (b != nil && *b > *a) {
		return b
	}
	return a
}

// summary has a Markdown table for each phase that has begun.
func summary(o options, rows []row) string {
	var text strings.Builder
	fmt.Fprintf(&text, "A phase lasts %d windows of %.0f s. `peak` is its worst minute. The next four columns are means from minute %d.\n",
		o.minutes, o.window.Seconds(), settledFrom)
	text.WriteString("`hidden` is the most by which `reported` stayed below `by CPU` in one of those minutes, in points.\n")
	for phase := 1; phase <= rows[len(rows)-1].Phase; phase++ {
		fmt.Fprintf(&text, "\nPhase %d: %s requests a second\n\n", phase, o.demands[phase-1])
		line := func(cells ...any) {
			fmt.Fprintf(&text, "| %-11s | %5s | %7s | %7s | %6s | %8s | %6s | %6v |\n", cells...)
		}
		line("Service", "peak", "in zone", "busiest", "by CPU", "reported", "hidden", "errors")
		line("---", "--:", "--:", "--:", "--:", "--:", "--:", "--:")
		for _, service := range o.services {
			it := outcomeOf(rowsOf(rows, service.name), phase)
			line(service.name, signedPercent(it.peak), percent(it.inZone), signedPercent(it.busiest),
				signedPercent(it.busiestByCPU), signedPercent(it.reported), strings.TrimSuffix(percent(it.hidden), "%"), it.errors)
		}
	}
	return text.String()
}
