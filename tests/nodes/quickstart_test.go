package nodes

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// step is a command of the quickstart, and the lines that the page shows of its output.
type step struct {
	command string
	shown   []string
}

func quickstartSteps(t *testing.T) []step {
	var steps []step
	for _, block := range blocksOf(t, "docs/quickstart.md", "# Quickstart") {
		if block.language != "sh" {
			steps[len(steps)-1].shown = block.lines
			continue
		}
		for _, line := range block.lines {
			// make has built the program and its image.
			if !strings.HasPrefix(line, "cargo install ") && !strings.HasPrefix(line, "make image ") {
				steps = append(steps, step{command: line})
			}
		}
	}
	return steps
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
	// The slices must meet each condition after the command that is its key.
	conditions := map[string]func(*testing.T) error{
		"zonewise explain --live shop/checkout": checkoutHasOwnZoneHints,
		"kubectl apply -k .":                    webHasHints,
		"helm -n zonewise uninstall zonewise":   onlyKubernetesHintsAreLeft,
	}
	terminal := newTerminal(t)
	for _, step := range quickstartSteps(t) {
		step.run(t, terminal)
		if condition, ok := conditions[step.command]; ok {
			eventually(t, func() error { return condition(t) })
			delete(conditions, step.command)
		}
	}
	for command := range conditions {
		t.Errorf("the page lacks %q", command)
	}
}

func (s step) run(t *testing.T, terminal terminal) {
	t.Log("$", s.command)
	if s.shown == nil {
		_, err := terminal.run(s.command)
		check(t, err)
		return
	}
	// The page tells its reader to wait for samples and for the controllers.
	eventually(t, func() error {
		output, err := terminal.run(s.command)
		for _, line := range s.shown {
			if err == nil && !hasLine(output, line) {
				return fmt.Errorf("the page shows %q, but the command prints:\n%s", line, output)
			}
		}
		return err
	})
}

func checkoutHasOwnZoneHints(t *testing.T) error {
	return hasHints(t, "checkout", inZone)
}

func webHasHints(t *testing.T) error {
	if !servesAllZones(t, "web") {
		return errors.New("web lacks hints for a zone")
	}
	return nil
}

func onlyKubernetesHintsAreLeft(t *testing.T) error {
	for _, zone := range zones {
		if serving(endpointsOf(t, "web"), zone) > 0 {
			return fmt.Errorf("web still has hints for %s", zone)
		}
	}
	return checkoutHasOwnZoneHints(t)
}

func servesAllZones(t *testing.T, service string) bool {
	endpoints := endpointsOf(t, service)
	for _, zone := range zones {
		if serving(endpoints, zone) == 0 {
			return false
		}
	}
	return true
}
