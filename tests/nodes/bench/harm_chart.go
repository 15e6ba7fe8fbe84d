package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// The chart has a strip for each Service, and all strips share the axis of time. Sizes are in pixels.
const (
	stripsTop   = 50
	stripHeight = 80
	stripLeft   = 56
	stripWidth  = chartWidth - stripLeft - 20
	curveTop    = 26
	curveHeight = stripHeight - curveTop - 8
)

// smoothPeriods is how many periods a point of the traffic in zone covers. One alone has too few requests for a calm line.
const smoothPeriods = 3

const harmStyle = `<style>
text { font: 12px sans-serif; fill: #222 }
.panel { font-size: 13px; font-weight: bold }
.note { font-size: 11px; fill: #555 }
.grid { stroke: #ddd }
.move { stroke: #555; stroke-dasharray: 2 3 }
.harm { fill: #d7191c; fill-opacity: 0.35 }
.fullest { fill: none; stroke: #222; stroke-width: 1 }
.in-zone { fill: none; stroke: #0072b2; stroke-width: 2 }
</style>
`

// harmChart draws the first round of the Services that have isDrawn, as an SVG that fits into the README's first screen.
func harmChart(o harmOptions, timeline map[string][]moment) string {
	const title = "Harm and traffic in zone when the clients move"
	description := fmt.Sprintf("Harm is the time in which over %d %% of the requests take more than %d s or fail.", harmfulPercent, slowMilliseconds/1000)
	drawn := slices.DeleteFunc(slices.Clone(o.services), func(s scene) bool { return !s.isDrawn })
	axis := timeAxis{periods: o.period(secondRound), move: o.period(firstMove)}
	bottom := stripsTop + len(drawn)*stripHeight

	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img">
<title>%[3]s</title>
<desc>%[4]s</desc>
%[5]s<rect width="100%%" height="100%%" fill="#fff"/>
<path d="M56 18h30" class="in-zone"/><text x="94" y="22">traffic in zone</text>
<path d="M216 18h30" class="fullest"/><text x="254" y="22">the fullest pod's CPU, of its limit</text>
<path d="M486 12h30v12h-30z" class="harm"/><text x="524" y="22">harm: over %[6]d %% of the requests are slow or fail</text>
`, chartWidth, bottom+20, title, description, harmStyle, harmfulPercent)
	if len(drawn) > 0 {
		fmt.Fprintf(&svg, `<text x="%.1f" y="%d" class="note">↓ the clients move from even to %s</text>`+"\n",
			axis.x(axis.move)-4, stripsTop-2, o.traffic(drawn[0], axis.move).demand)
	}
	for index, s := range drawn {
		moments := timeline[s.name]
		fmt.Fprintf(&svg, `<g transform="translate(0 %d)">`+"\n", stripsTop+index*stripHeight)
		axis.drawGrid(&svg)
		axis.drawStrip(&svg, s.title, moments[:min(axis.periods, len(moments))])
		svg.WriteString("</g>\n")
	}
	// The axis counts from the move, and has at most about ten marks.
	for period := axis.move; period < axis.periods; period += endPeriods * (axis.periods/endPeriods/12 + 1) {
		fmt.Fprintf(&svg, `<text x="%.1f" y="%d" text-anchor="middle">%d min</text>`+"\n", axis.x(period), bottom+10, (period-axis.move)/endPeriods)
	}
	svg.WriteString("</svg>\n")
	return svg.String()
}

type timeAxis struct{ periods, move int }

// x is where a period starts.
func (a timeAxis) x(period int) float64 {
	return stripLeft + float64(period)/float64(a.periods)*stripWidth
}

// stripY cuts off at 100 %, which a short sample can exceed.
func stripY(share float64) float64 {
	return curveTop + (1-min(share, 1))*curveHeight
}

func (a timeAxis) drawGrid(svg *strings.Builder) {
	for _, share := range []float64{0, 0.5, 1} {
		fmt.Fprintf(svg, `<path d="M%d %.1fh%d" class="grid"/><text x="%d" y="%.1f" text-anchor="end" class="note">%.0f %%</text>`+"\n",
			stripLeft, stripY(share), stripWidth, stripLeft-6, stripY(share)+4, share*100)
	}
	fmt.Fprintf(svg, `<path d="M%.1f %dv%d" class="move"/>`+"\n", a.x(a.move), curveTop, curveHeight)
}

func (a timeAxis) drawStrip(svg *strings.Builder, title string, moments []moment) {
	it := harmOf(moments)
	fmt.Fprintf(svg, `<text x="%d" y="18" class="panel">%s</text>`+"\n", stripLeft, html.EscapeString(title))
	fmt.Fprintf(svg, `<text x="%d" y="18" text-anchor="end">%d s of harm, %d failed requests, %s in zone in the last minute</text>`+"\n",
		stripLeft+stripWidth, it.harm, it.all.failed(), spacedPercent(it.end.inZone()))

	var harm strings.Builder
	for period, m := range moments {
		if m.IsHarmful {
			fmt.Fprintf(&harm, "M%.1f %dH%.1fv%dH%.1fz", a.x(period), curveTop, a.x(period+1), curveHeight, a.x(period))
		}
	}
	if harm.Len() > 0 {
		fmt.Fprintf(svg, `<path d="%s" class="harm"/>`+"\n", &harm)
	}
	a.drawCurve(svg, "fullest", len(moments), func(period int) *float64 { return moments[period].fullest() })
	a.drawCurve(svg, "in-zone", len(moments), func(period int) *float64 {
		first := max(period-smoothPeriods/2, 0)
		end := min(period+smoothPeriods/2+1, len(moments))
		return harmOf(moments[first:end]).all.inZone()
	})
}

// drawCurve leaves a gap where a period has no figure.
func (a timeAxis) drawCurve(svg *strings.Builder, class string, periods int, share func(period int) *float64) {
	var path strings.Builder
	command := "M"
	for period := range periods {
		value := share(period)
		if value == nil {
			command = "M"
			continue
		}
		fmt.Fprintf(&path, "%s%.1f %.1f", command, (a.x(period)+a.x(period+1))/2, stripY(*value))
		command = "L"
	}
	if path.Len() > 0 {
		fmt.Fprintf(svg, `<path d="%s" class="%s"/>`+"\n", &path, class)
	}
}
