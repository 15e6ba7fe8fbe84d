package main

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// The chart has small panels with one Service each, because a dozen lines in one panel can't be told apart. Sizes are in pixels.
const (
	chartWidth   = 960
	headerHeight = 84
	columns      = 3
	cellWidth    = chartWidth / columns
	cellHeight   = 170
	plotLeft     = 56
	plotTop      = 24
	plotWidth    = cellWidth - plotLeft - 16
	plotHeight   = cellHeight - plotTop - 34
)

const chartStyle = `<style>
text { font: 12px sans-serif; fill: #222 }
.title { font-size: 18px; font-weight: bold }
.panel { font-size: 13px; font-weight: bold }
.grid { stroke: #ddd }
.move { stroke: #555; stroke-dasharray: 2 3 }
.busiest { fill: none; stroke: #d55e00; stroke-width: 2 }
.reported { fill: none; stroke: #222; stroke-width: 1.2; stroke-dasharray: 4 3 }
.in-zone { fill: none; stroke: #0072b2; stroke-width: 1.2 }
</style>
`

var curves = []struct {
	class string
	title string
	value func(row) *float64
}{
	{"in-zone", "traffic in zone", func(r row) *float64 { return r.InZone }},
	{"busiest", "the busiest pod, above the average", func(r row) *float64 { return r.Busiest }},
	{"reported", "the overload that zonewise reports", func(r row) *float64 { return r.Reported }},
}

// drawnServices returns the Services that get a panel. A run that has none of the usual ones draws all of its own.
func drawnServices(services []service) []service {
	var drawn []service
	for _, service := range services {
		if service.isDrawn {
			drawn = append(drawn, service)
		}
	}
	if len(drawn) == 0 {
		return services
	}
	return drawn
}

// chart draws the minutes as an SVG.
func chart(o options, rows []row) string {
	services := drawnServices(o.services)
	var phases []string
	for _, demand := range o.demands {
		phases = append(phases, demand.String())
	}
	subtitle := fmt.Sprintf("The three zones send %s requests a second. The x-axis counts windows of %.0f s.",
		strings.Join(phases, ", then "), o.window.Seconds())
	// All panels have one scale, which ends at a multiple of 100 %.
	top := 1.0
	for _, service := range services {
		for _, r := range rowsOf(rows, service.name) {
			for _, curve := range curves {
				if value := curve.value(r); value != nil {
					top = max(top, math.Ceil(*value))
				}
			}
		}
	}

	var svg strings.Builder
	height := headerHeight + (len(services)+columns-1)/columns*cellHeight
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img">
<title>Traffic in zone and the busiest pod on real nodes</title>
<desc>%[3]s</desc>
%[4]s<rect width="100%%" height="100%%" fill="#fff"/>
<text x="16" y="26" class="title">Traffic in zone and the busiest pod on real nodes</text>
<text x="16" y="46">%[3]s</text>
`, chartWidth, height, subtitle, chartStyle)
	for index, curve := range curves {
		x := 16 + index*cellWidth
		fmt.Fprintf(&svg, `<path d="M%d 66h30" class="%s"/><text x="%d" y="70">%s</text>`+"\n", x, curve.class, x+38, curve.title)
	}
	for index, service := range services {
		fmt.Fprintf(&svg, `<g transform="translate(%d %d)">`+"\n", index%columns*cellWidth, headerHeight+index/columns*cellHeight)
		fmt.Fprintf(&svg, `<text x="16" y="12" class="panel">%s</text>`+"\n", html.EscapeString(service.title))
		drawPanel(&svg, o, rowsOf(rows, service.name), top)
		svg.WriteString("</g>\n")
	}
	svg.WriteString("</svg>\n")
	return svg.String()
}

func drawPanel(svg *strings.Builder, o options, rows []row, top float64) {
	x := func(minute float64) float64 { return plotLeft + minute/float64(o.minutes*len(o.demands))*plotWidth }
	y := func(value float64) float64 { return plotTop + (1-value/top)*plotHeight }
	for value := 0.0; value <= top; value++ {
		fmt.Fprintf(svg, `<path d="M%d %.1fh%d" class="grid"/><text x="%d" y="%.1f" text-anchor="end">%.0f %%</text>`+"\n",
			plotLeft, y(value), plotWidth, plotLeft-6, y(value)+4, value*100)
	}
	for phase := 0; phase <= len(o.demands); phase++ {
		minute := float64(phase * o.minutes)
		fmt.Fprintf(svg, `<text x="%.1f" y="%.1f" text-anchor="middle">%.0f</text>`+"\n", x(minute), y(0)+16, minute)
		if phase > 0 && phase < len(o.demands) {
			fmt.Fprintf(svg, `<path d="M%.1f %dv%d" class="move"/>`+"\n", x(minute), plotTop, plotHeight)
		}
	}
	for _, curve := range curves {
		// A minute without a figure leaves a gap.
		var path strings.Builder
		command := "M"
		for _, r := range rows {
			value := curve.value(r)
			if value == nil {
				command = "M"
				continue
			}
			fmt.Fprintf(&path, "%s%.1f %.1f", command, x(float64(r.Minute)-0.5), y(*value))
			command = "L"
		}
		if path.Len() > 0 {
			fmt.Fprintf(svg, `<path d="%s" class="%s"/>`+"\n", &path, curve.class)
		}
	}
}
