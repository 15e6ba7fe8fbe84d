package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// balanceChart shows the minutes of the Services that have isDrawn. A run that has none of them shows all of its own.
func balanceChart(o options, rows []row) chart {
	c := chart{
		title: "Traffic in zone and the busiest pod on real nodes",
		legend: []label{
			{"in-zone", "traffic in zone"},
			{"busiest", "the busiest pod, above the average"},
			{"reported", "the overload that zonewise reports"},
		},
		columns: 3, plotHeight: 112, step: 1, top: 1,
		periods: o.minutes * len(o.demands),
		ticks:   map[int]string{0: "0"},
	}
	var phases []string
	for index, demand := range o.demands {
		phases = append(phases, demand.String())
		end := (index + 1) * o.minutes
		c.ticks[end] = fmt.Sprint(end)
		if end < c.periods {
			c.moves = append(c.moves, end)
		}
	}
	c.description = fmt.Sprintf("The three zones send %s requests a second. The x-axis counts windows of %.0f s.",
		strings.Join(phases, ", then "), o.window.Seconds())

	drawn := slices.DeleteFunc(slices.Clone(o.services), func(s service) bool { return !s.isDrawn })
	if len(drawn) == 0 {
		drawn = o.services
	}
	for _, service := range drawn {
		curves := map[string][]*float64{}
		for _, r := range rowsOf(rows, service.name) {
			for class, share := range map[string]*float64{"in-zone": r.InZone, "busiest": r.Busiest, "reported": r.Reported} {
				curves[class] = append(curves[class], share)
				if share != nil {
					c.top = max(c.top, math.Ceil(*share))
				}
			}
		}
		c.panels = append(c.panels, panel{title: service.title, curves: curves})
	}
	return c
}

// smoothPeriods is how many periods a point of the traffic in zone covers. One alone has too few requests for a calm line.
const smoothPeriods = 3

// harmChart shows the first round of the Services that have isDrawn.
func harmChart(o harmOptions, timeline map[string][]moment) chart {
	move := o.period(firstMove)
	c := chart{
		title:       "Harm and traffic in zone when the clients move",
		description: fmt.Sprintf("Harm is the time in which over %d %% of the requests take more than %d s or fail.", harmfulPercent, slowMilliseconds/1000),
		legend:      []label{{"in-zone", "traffic in zone"}, {"fullest", "the fullest pod's CPU, of its limit"}, {"harm", "harm"}},
		columns:     1, plotHeight: 46, step: 0.5, top: 1,
		periods: o.period(secondRound),
		ticks:   map[int]string{},
		moves:   []int{move},
	}
	// The axis counts from the move, and has at most about ten marks.
	for period := move; period < c.periods; period += endPeriods * (c.periods/endPeriods/12 + 1) {
		c.ticks[period] = fmt.Sprintf("%d min", (period-move)/endPeriods)
	}
	drawn := slices.DeleteFunc(slices.Clone(o.services), func(s scene) bool { return !s.isDrawn })
	if len(drawn) > 0 {
		c.description += fmt.Sprintf(" At 0 min, the clients move from even to %s.", o.traffic(drawn[0], move).demand)
	}
	for _, s := range drawn {
		moments := timeline[s.name]
		c.panels = append(c.panels, harmPanel(s.title, moments[:min(c.periods, len(moments))]))
	}
	return c
}

// spotChart shows a lost pod under Kubernetes' two routers and under the safety net. Each panel
// has the time around its own loss. The figures are those of the summary, which begin with it.
func spotChart(o harmOptions, timeline map[string][]moment) chart {
	loss := o.period(beforeLoss)
	c := chart{
		title:       "One of six pods is lost, and is replaced in another zone",
		description: fmt.Sprintf("Measured on real nodes, with even clients and pods at %s of their CPU limit.", spacedPercent(new(busyLoad))),
		legend: []label{
			{"in-zone", "traffic that stays in its zone"},
			{"harm", fmt.Sprintf("harm: over %d %% of the requests take more than %d s or fail", harmfulPercent, slowMilliseconds/1000)},
		},
		columns: 3, plotHeight: 110, step: 0.5, top: 1,
		periods: o.period(beforeLoss + afterLoss),
		ticks:   map[int]string{loss: "pod lost"},
		moves:   []int{loss},
	}
	for period := loss + 2*endPeriods; period < c.periods; period += 2 * endPeriods {
		c.ticks[period] = fmt.Sprintf("%d min", (period-loss)/endPeriods)
	}
	for _, s := range o.services {
		if !slices.Contains([]string{spotControlService, spotSameZoneService, netSpotService}, s.name) {
			continue
		}
		p := harmPanel(s.title, o.counted(scene{from: s.from - beforeLoss, until: s.until}, timeline[s.name]))
		p.note = ""
		p.results = spotResults(o.counted(s, timeline[s.name]))
		c.panels = append(c.panels, p)
	}
	return c
}

func spotResults(moments []moment) []label {
	it := harmOf(moments)
	inZone := label{"local", spacedPercent(it.all.inZone()) + " in zone"}
	harm := label{"", "no harm"}
	if it.harm > 0 {
		harm = label{"harmed", fmt.Sprintf("harm for %d s of %d", it.harm, len(moments)*periodSeconds)}
	}
	failed := label{"", "no failed request"}
	if it.all.failed() > 0 {
		failed = label{"harmed", fmt.Sprintf("failed requests: %d", it.all.failed())}
	}
	return []label{inZone, harm, failed}
}

func harmPanel(title string, moments []moment) panel {
	it := harmOf(moments)
	p := panel{
		title:  title,
		note:   fmt.Sprintf("%d s of harm, %d failed requests, %s in zone in the last minute", it.harm, it.all.failed(), spacedPercent(it.end.inZone())),
		curves: map[string][]*float64{},
	}
	for period, m := range moments {
		first := max(period-smoothPeriods/2, 0)
		end := min(period+smoothPeriods/2+1, len(moments))
		p.curves["in-zone"] = append(p.curves["in-zone"], harmOf(moments[first:end]).all.inZone())
		p.curves["fullest"] = append(p.curves["fullest"], m.fullest())
		if m.IsHarmful {
			p.harmful = append(p.harmful, period)
		}
	}
	return p
}
