package nodes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

const preview = "zonewise explain -A --safety-net"

func aQuietServiceFollowsTheStepsOfThePreview(t *testing.T) {
	createWeb(t, time.Millisecond)
	createService(t, "web", "")
	awaitHints(t, "web", unhinted)
	awaitCrossing(t, "web", unevenRates, 0.5, 0.8)

	// The preview needs no installation, but samples from after the pods' warm-up.
	terminal := newTerminal(t)
	var steps []string
	check(t, kube.Eventually(2*patience, func() error {
		output, err := terminal.run(preview)
		if err != nil {
			return err
		}
		if steps = printedCommands(output); len(steps) == 0 {
			return fmt.Errorf("the preview prints no steps:\n%s", output)
		}
		t.Logf("$ %s\n%s", preview, output)
		return nil
	}))
	expectCandidateUnderTheSmallestRole(t, terminal)
	expectCandidateInTheDump(t, terminal)

	install(t, chart, currentImage(), "safetyNet.enabled=true", "loadWindowSeconds=15")
	for _, command := range steps {
		step{command: command}.run(t, terminal)
	}
	awaitHints(t, "web", inZone)
	if during := call(t, "web", unevenRates); during.errors > 0 {
		t.Errorf("%d requests failed during the steps", during.errors)
	}

	// In these six windows, the net would lend pods if it mistook the uneven load for a risk.
	counted, err := measure(t, "web", unevenRates, 90*time.Second)
	check(t, err)
	t.Logf("%d of %d requests left their zone", counted.crossed, counted.total)
	if 10*counted.crossed >= counted.total {
		t.Error("the traffic in zone is not above 90 %")
	}
	eventually(t, func() error {
		report, err := explain("web", "--live")
		if err == nil && report.SafetyNet.State != "Watching" {
			return fmt.Errorf("the leader says %+v", report)
		}
		return err
	})

	// The manual's undo is its first command, with null for the value.
	patch := blocksOf(t, "docs/safety-net.md", "### Candidates")[0].lines[0]
	step{command: strings.Replace(patch, `"PreferClose"`, "null", 1)}.run(t, terminal)
	awaitHints(t, "web", unhinted)
}

// printedCommands returns the indented commands in the output of explain.
func printedCommands(output string) []string {
	var commands []string
	for line := range strings.Lines(strings.ReplaceAll(output, "\\\n", "")) {
		if strings.HasPrefix(line, "  zonewise ") || strings.HasPrefix(line, "  kubectl ") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

func expectCandidateUnderTheSmallestRole(t *testing.T, terminal terminal) {
	const name = "zonewise-preview"
	role := blocksOf(t, "docs/security.md", "### The preview")[0]
	check(t, kube.Apply(shop, strings.Join(role.lines, "\n")))
	defer run(t, "kubectl", "delete", "clusterrole,clusterrolebinding", name, "--ignore-not-found")
	run(t, "kubectl", "create", "clusterrolebinding", name, "--clusterrole", name, "--user", "guest")
	// A role applies after a short delay.
	eventually(t, func() error { return namesWebAsCandidate(terminal, preview+" --as guest") })
}

func expectCandidateInTheDump(t *testing.T, terminal terminal) {
	commands := blocksOf(t, "docs/cli.md", "## Files")[0].lines
	step{command: commands[0]}.run(t, terminal)
	check(t, namesWebAsCandidate(terminal, commands[1]))
}

func namesWebAsCandidate(terminal terminal, command string) error {
	output, err := terminal.run(command + " -o json")
	if err != nil {
		return err
	}
	type candidate struct{ Service string }
	var report struct {
		SafetyNetPreview struct{ Candidates []candidate }
	}
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		return err
	}
	if found := report.SafetyNetPreview.Candidates; !slices.Contains(found, candidate{"shop/web"}) {
		return fmt.Errorf("%s has the candidates %v", command, found)
	}
	return nil
}
