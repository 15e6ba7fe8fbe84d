package nodes

import (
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
	terminal := newTerminal(t)
	hadHints := false
	for _, step := range quickstartSteps(t) {
		t.Log("$", step.command)
		if step.shown == nil {
			_, err := terminal.run(step.command)
			check(t, err)
			continue
		}
		// A reader is slower than the controllers.
		eventually(t, func() error {
			output, err := terminal.run(step.command)
			for _, line := range step.shown {
				if err == nil && !hasLine(output, line) {
					return fmt.Errorf("the page shows %q, but the command prints:\n%s", line, output)
				}
			}
			return err
		})
		hadHints = servesAllZones(t, "web")
	}
	if !hadHints {
		t.Error("web had no hints when the page showed its result")
	}
	eventually(t, func() error {
		for _, zone := range zones {
			if serving(endpointsOf(t, "web"), zone) > 0 {
				return fmt.Errorf("web still has hints for %s", zone)
			}
		}
		return nil
	})
	if service := run(t, "kubectl", "-n", shop, "get", "service", "web", "-o", "yaml"); strings.Contains(service, "zonewise.dev") {
		t.Errorf("web is still opted in:\n%s", service)
	}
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
