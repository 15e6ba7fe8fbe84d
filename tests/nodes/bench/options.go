package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

var zones = []string{"zone-a", "zone-b", "zone-c"}

const allParts = "harm balance calm surge kept loss"

// runMinutes is what all phases share by default. With the start of the cluster, a run then stays under 40 minutes.
const runMinutes = 36

// maxRate limits the requests of one client to one Service, because each request a second needs four connections.
const maxRate = 500

// demand has the requests a second from each zone.
type demand []float64

func (d demand) total() float64 {
	total := 0.0
	for _, rate := range d {
		total += rate
	}
	return total
}

func (d demand) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]float64(d)), "[]"), " ", ":")
}

type options struct {
	output string
	chart  string
	// onlyCheck ends the program before it needs a cluster.
	onlyCheck bool
	harm      harmOptions
	calm      harmOptions
	surge     harmOptions
	kept      harmOptions
	loss      harmOptions

	// The other fields belong to the part balance. A part without Services does not run.
	services []service
	// demands has one entry for each phase.
	demands []demand
	// minutes is the length of a phase. A minute of the benchmark lasts one window.
	minutes    int
	window     time.Duration
	millicores float64
	idleShare  float64
	// idleBias is how far the idle CPU of each pod differs from the mean, in percent. The pods are in the order of their zones.
	idleBias []float64
}

func parseOptions(arguments []string, usage io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.StringVar(&o.output, "output", ".", "folder for the results")
	flags.StringVar(&o.chart, "chart", "charts/zonewise", "the chart to install")
	parts := flags.String("parts", allParts, "the parts to run")
	parseHarm := harmFlags(flags)
	services := flags.String("services", "", "names of the Services to run (default: all)")
	demands := flags.String("demands", "30:10:10 10:10:40", "balance: for each phase, the requests a second from each zone")
	flags.IntVar(&o.minutes, "minutes", 0, fmt.Sprintf("balance: length of a phase (default: the phases share %d)", runMinutes))
	flags.DurationVar(&o.window, "window", time.Minute, "balance: zonewise's window; the minutes and the lifetimes of pools shrink with it")
	flags.Float64Var(&o.millicores, "millicores", 10, "balance: CPU of an average pod in the first phase; zonewise takes less than 5 for idle")
	flags.Float64Var(&o.idleShare, "idle", 0.9, "balance: share of a mostly idle pod's CPU that is not traffic")
	bias := flags.String("bias", "25:20:-25:5:-20:-5", "balance: how far the idle CPU of each of six pods differs, in percent, by zone")
	flags.BoolVar(&o.onlyCheck, "check", false, "only check the flags")
	err := flags.Parse(arguments)
	if err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("%q is no flag", flags.Arg(0))
	}
	if o.harm, err = parseHarm(); err != nil {
		return o, err
	}
	o.calm = harmOptions{part: calmPart, services: calmScenes(), scale: o.harm.scale}
	o.surge = harmOptions{part: surgePart, services: surgeScenes(), scale: o.harm.scale}
	o.kept = harmOptions{part: keptPart, services: keptScenes(), scale: o.harm.scale}
	o.loss = harmOptions{part: lossPart, services: lossScenes(), scale: o.harm.scale}
	if err := checkWindow(o.window); err != nil {
		return o, err
	}
	if err := o.selectServices(words(*parts), words(*services)); err != nil {
		return o, err
	}
	if o.demands, err = parseDemands(words(*demands)); err != nil {
		return o, err
	}
	if o.idleBias, err = parseNumbers(*bias, 6, -100, 1000); err != nil {
		return o, fmt.Errorf("the bias %w", err)
	}
	if o.minutes == 0 {
		o.minutes = runMinutes / len(o.demands)
	}
	switch {
	case o.minutes < 1:
		return o, errors.New("a phase must last at least one minute")
	case !(o.millicores >= 1 && o.millicores <= 1000):
		return o, errors.New("the millicores must be from 1 to 1000")
	case !(o.idleShare >= 0 && o.idleShare <= 1):
		return o, errors.New("the idle share must be from 0 to 1")
	}
	return o, nil
}

func words(list string) []string {
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}

// selectServices keeps the named Services of the named parts. Without names, it keeps all Services of those parts.
func (o *options) selectServices(parts, names []string) error {
	if len(parts) == 0 {
		return errors.New("name at least one part of " + allParts)
	}
	for _, part := range parts {
		if !slices.Contains(words(allParts), part) {
			return fmt.Errorf("there is no part %q; choose from %s", part, allParts)
		}
	}
	var known []string
	isSelected := func(name string) bool {
		if !slices.Contains(known, name) {
			known = append(known, name)
		}
		return len(names) == 0 || slices.Contains(names, name)
	}
	for _, it := range []*harmOptions{&o.harm, &o.calm, &o.surge, &o.kept, &o.loss} {
		it.services = slices.DeleteFunc(it.services, func(s scene) bool {
			return !slices.Contains(parts, it.part.name) || !isSelected(s.name)
		})
	}
	for _, service := range allServices {
		if slices.Contains(parts, "balance") && isSelected(service.name) {
			o.services = append(o.services, service)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("there is no Service %q; choose from %s", name, strings.Join(known, " "))
		}
	}
	return nil
}

// checkWindow refuses a window that the chart or metrics-server can't serve.
func checkWindow(window time.Duration) error {
	if window < sampleInterval || window > time.Hour || window%time.Second != 0 {
		return fmt.Errorf("a window must be whole seconds, from metrics-server's %s to 1h", sampleInterval)
	}
	return nil
}

func parseDemands(phases []string) ([]demand, error) {
	if len(phases) == 0 {
		return nil, errors.New("name at least one demand, such as 30:10:10")
	}
	var demands []demand
	for _, phase := range phases {
		rates, err := parseNumbers(phase, len(zones), 0, maxRate)
		if err != nil {
			return nil, fmt.Errorf("the demand %w", err)
		}
		if demand(rates).total() < 1 {
			return nil, fmt.Errorf("the demand %q has less than one request a second", phase)
		}
		demands = append(demands, rates)
	}
	return demands, nil
}

func parseNumbers(text string, count int, least, most float64) ([]float64, error) {
	invalid := fmt.Errorf("%q must be %d numbers from %v to %v, with colons between them", text, count, least, most)
	var numbers []float64
	for part := range strings.SplitSeq(text, ":") {
		number, err := strconv.ParseFloat(part, 64)
		if err != nil || !(number >= least && number <= most) {
			return nil, invalid
		}
		numbers = append(numbers, number)
	}
	if len(numbers) != count {
		return nil, invalid
	}
	return numbers, nil
}
