package main

import (
	"fmt"
	"html"
	"strings"
)

// The chart has a strip for each Service, and all strips share the axis of time. Sizes are in pixels.
const (
	stripsTop   = 118
	stripHeight = 104
	stripLeft   = 56
	stripWidth  = chartWidth - stripLeft - 20
	curveTop    = 26
	curveHeight = stripHeight - curveTop - 8
	// letterWidth is about that of an average letter.
	letterWidth = 6
)

// smoothPeriods is how many periods a point of the traffic in zone covers. One alone has too few requests for a calm line.
const smoothPeriods = 3

const harmStyle = `<style>
text { font: 12px sans-serif; fill: #222 }
.title { font-size: 18px; font-weight: bold }
.panel { font-size: 13px; font-weight: bold }
.note { font-size: 11px; fill: #555 }
.grid { stroke: #ddd }
.phase { stroke: #555; stroke-dasharray: 2 3 }
.load { fill: #000; fill-opacity: 0.08 }
.harm { fill: #d7191c; fill-opacity: 0.35 }
.fullest { fill: none; stroke: #222; stroke-width: 1 }
.in-zone { fill: none; stroke: #0072b2; stroke-width: 2 }
</style>
`

// harmChart draws all phases but the warm-up as an SVG.
func harmChart(o harmOptions, timeline map[string][]moment) string {
	const title = "Harm and traffic in zone under a real CPU limit"
	subtitle := fmt.Sprintf("Harm is the time in which over %d %% of the requests take more than %d s or fail. Each Service has two pods in each of three zones.",
		harmfulPercent, slowMilliseconds/1000)
	phases := o.phases[quiet:]
	var axis timeAxis
	for _, p := range phases {
		axis.periods += p.periods
	}
	bottom := stripsTop + len(o.services)*stripHeight

	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %[1]d %[2]d" width="%[1]d" height="%[2]d" role="img">
<title>%[3]s</title>
<desc>%[4]s</desc>
%[5]s<rect width="100%%" height="100%%" fill="#fff"/>
<text x="16" y="26" class="title">%[3]s</text>
<text x="16" y="46">%[4]s</text>
<path d="M16 60h30v12h-30z" class="harm"/><text x="54" y="70">harm</text>
<path d="M130 66h30" class="in-zone"/><text x="168" y="70">traffic in zone</text>
<path d="M300 66h30" class="fullest"/><text x="338" y="70">the fullest pod's CPU, of its limit</text>
<path d="M580 60h30v12h-30z" class="load"/><text x="618" y="70">the load, of all pods' limits</text>
`, chartWidth, bottom+24, title, subtitle, harmStyle)
	axis.drawPhaseNames(&svg, phases)
	for index, service := range o.services {
		moments := timeline[service.name]
		moments = moments[min(o.phases[warmUp].periods, len(moments)):]
		fmt.Fprintf(&svg, `<g transform="translate(0 %d)">`+"\n", stripsTop+index*stripHeight)
		axis.drawGrid(&svg, phases)
		axis.drawStrip(&svg, service.title, moments)
		svg.WriteString("</g>\n")
	}
	// The axis has about ten marks, at whole minutes.
	for period := 0; period <= axis.periods; period += endPeriods * (axis.periods/endPeriods/12 + 1) {
		fmt.Fprintf(&svg, `<text x="%.1f" y="%d" text-anchor="middle">%d min</text>`+"\n", axis.x(period), bottom+10, period/endPeriods)
	}
	svg.WriteString("</svg>\n")
	return svg.String()
}

type timeAxis struct{ periods int }

// x is where a period starts.
func (a timeAxis) x(period int) float64 {
	return stripLeft + float64(period)/float64(a.periods)*stripWidth
}

// stripY cuts off at 100 %, which a short sample can exceed.
func stripY(share float64) float64 {
	return curveTop + (1-min(share, 1))*curveHeight
}

// drawPhaseNames leaves out a name or a demand that is wider than its phase.
func (a timeAxis) drawPhaseNames(svg *strings.Builder, phases []phase) {
	start := 0
	for _, p := range phases {
		left := a.x(start)
		right := a.x(start + p.periods)
		label := func(text string, y int) {
			if float64(len(text)*letterWidth) <= right-left {
				fmt.Fprintf(svg, `<text x="%.1f" y="%d" text-anchor="middle" class="note">%s</text>`+"\n", (left+right)/2, y, text)
			}
		}
		label(strings.TrimSuffix(p.name, "-again"), stripsTop-21)
		label(p.demand.String(), stripsTop-8)
		fmt.Fprintf(svg, `<path d="M%.1f %dH%.1f" stroke="#555"/>`+"\n", left+2, stripsTop-3, right-2)
		start += p.periods
	}
}

func (a timeAxis) drawGrid(svg *strings.Builder, phases []phase) {
	for _, share := range []float64{0, 0.5, 1} {
		fmt.Fprintf(svg, `<path d="M%d %.1fh%d" class="grid"/><text x="%d" y="%.1f" text-anchor="end" class="note">%.0f %%</text>`+"\n",
			stripLeft, stripY(share), stripWidth, stripLeft-6, stripY(share)+4, share*100)
	}
	end := 0
	for _, p := range phases[:len(phases)-1] {
		end += p.periods
		fmt.Fprintf(svg, `<path d="M%.1f %dv%d" class="phase"/>`+"\n", a.x(end), curveTop, curveHeight)
	}
}

func (a timeAxis) drawStrip(svg *strings.Builder, title string, moments []moment) {
	it := harmOf(moments)
	fmt.Fprintf(svg, `<text x="%d" y="18" class="panel">%s</text>`+"\n", stripLeft, html.EscapeString(title))
	fmt.Fprintf(svg, `<text x="%d" y="18" text-anchor="end">%d s of harm, %d timeouts, %s in zone</text>`+"\n",
		stripLeft+stripWidth, it.harm, it.all.timeouts, strings.Replace(percent(it.all.inZone()), "%", " %", 1))

	var load, harm strings.Builder
	for period, m := range moments {
		fmt.Fprintf(&load, "V%.1fH%.1f", stripY(m.Load), a.x(period+1))
		if m.IsHarmful {
			fmt.Fprintf(&harm, "M%.1f %dH%.1fv%dH%.1fz", a.x(period), curveTop, a.x(period+1), curveHeight, a.x(period))
		}
	}
	fmt.Fprintf(svg, `<path d="M%d %.1f%sV%.1fz" class="load"/>`+"\n", stripLeft, stripY(0), &load, stripY(0))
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
