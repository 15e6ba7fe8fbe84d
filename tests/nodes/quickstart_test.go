package nodes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

// step is a command of the quickstart, and the lines that the page shows of its output.
type step struct {
	command string
	shown   []string
}

func quickstartSteps(t *testing.T) []step {
	var steps []step
	for _, block := range blocksOf(t, "examples/shop/README.md", "# Quickstart") {
		if block.language != "sh" {
			steps[len(steps)-1].shown = block.lines
			continue
		}
		for _, line := range block.lines {
			if !isBuild(line) {
				steps = append(steps, step{command: line})
			}
		}
	}
	return steps
}

// isBuild tells whether a command builds the CLI or the image, which make has done before the tests.
func isBuild(command string) bool {
	return strings.HasPrefix(command, "cargo install ") || strings.HasPrefix(command, "make image ")
}

// hasLine tells whether a line of the output begins with the words of the wanted one.
func hasLine(output, wanted string) bool {
	words := func(line string) string { return strings.Join(strings.Fields(line), " ") + " " }
	for line := range strings.Lines(output) {
		if strings.HasPrefix(words(line), words(wanted)) {
			return true
		}
	}
	return false
}

func theQuickstartWorksAsPrinted(t *testing.T) {
	// The cluster must meet each condition after the command that has its key.
	conditions := map[string]func(*testing.T) error{
		"kubectl apply -k examples/shop": nothingIsSet,
		"zonewise.dev/heuristic=Overlap": bothServicesHaveHints,
		"zonewise.dev/heuristic-":        nothingIsSet,
		"helm -n zonewise uninstall":     noRequestHasFailed,
	}
	terminal := newTerminal(t)
	for _, step := range quickstartSteps(t) {
		step.run(t, terminal)
		for key, condition := range conditions {
			if strings.Contains(step.command, key) {
				eventually(t, func() error { return condition(t) })
				delete(conditions, key)
			}
		}
	}
	for key := range conditions {
		t.Errorf("the page lacks %q", key)
	}
}

func (s step) run(t *testing.T, terminal terminal) {
	if s.shown == nil {
		show(t, terminal, s.command)
		return
	}
	// The page tells its reader to wait for samples and for the load loop.
	start := time.Now()
	check(t, kube.Eventually(defaultNarrowingTime, func() error {
		output, err := terminal.run(s.command)
		if err != nil {
			return err
		}
		printed := strings.Split(output, "\n")
		for _, line := range s.shown {
			if !slices.ContainsFunc(printed, func(it string) bool { return resembles(it, line) }) {
				return fmt.Errorf("the page shows %q, but the command prints:\n%s", line, output)
			}
		}
		t.Logf("after %s: $ %s\n%s", time.Since(start).Round(time.Second), s.command, output)
		return nil
	}))
}

// resembles tells whether two lines have the same words. A share of the CPU is measured, so it may be off by three points.
// 100% must be exact.
func resembles(printed, shown string) bool {
	return slices.EqualFunc(strings.Fields(printed), strings.Fields(shown), func(word, wanted string) bool {
		var percent, wantedPercent int
		_, err := fmt.Sscanf(word+" "+wanted, "%d%% %d%%", &percent, &wantedPercent)
		if err != nil || wantedPercent == 100 {
			return word == wanted
		}
		return max(percent-wantedPercent, wantedPercent-percent) <= 3
	})
}

func nothingIsSet(t *testing.T) error {
	settings := settingsOfServices(t)
	if strings.Contains(settings, "zonewise") || strings.Contains(settings, "trafficDistribution") {
		return fmt.Errorf("the Services have\n%s", settings)
	}
	return errors.Join(hasHints(t, "web", unhinted), hasHints(t, "checkout", unhinted))
}

func bothServicesHaveHints(t *testing.T) error {
	for _, service := range []string{"web", "checkout"} {
		for _, zone := range zones {
			if pods := serving(endpointsOf(t, service), zone); pods < 6 {
				return fmt.Errorf("%d pods of %s serve %s, but the page says all six", pods, service, zone)
			}
		}
	}
	return nil
}

// noRequestHasFailed reads the log of the sample's clients, which has a line for each failed request. It leaves out the
// sample's first minute, in which the servers may not listen yet.
func noRequestHasFailed(t *testing.T) error {
	started := run(t, "kubectl", "get", "namespace", shop, "-o", "jsonpath={.metadata.creationTimestamp}")
	start, err := time.Parse(time.RFC3339, started)
	check(t, err)
	since := start.Add(time.Minute).Format(time.RFC3339)
	if log := run(t, "kubectl", "-n", shop, "logs", "-l", "app=clients", "--since-time", since, "--tail", "20"); log != "" {
		return fmt.Errorf("requests failed:\n%s", log)
	}
	return nil
}
