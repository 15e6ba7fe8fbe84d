package nodes

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"zonewise.dev/nodes/kube"
)

const (
	recommend = "zonewise recommend"
	preview   = "zonewise explain -A --safety-net"
	// settlingTime is how long the Services run under their first changes before a test looks for the result.
	settlingTime = 6 * time.Minute
	// narrowingTime is how long the load loop may take to end a start under short connections, with windows of 15 s.
	narrowingTime = 10 * time.Minute
	// defaultNarrowingTime is the same with the default window of a minute.
	defaultNarrowingTime = 30 * time.Minute
	// proxyDelay is how long kube-proxy may take to apply a slice.
	proxyDelay = 3 * time.Second
)

// Both Services have six pods, and clients of 10/10/80. At 3.4 ms a request, the pods of loaded use 47 % of their 60m
// without hints. Hints that keep each zone's traffic at home would ask 113 % of the pods in zone-c.
var shopRates = map[string]rates{
	"quiet":  {"zone-a": 2, "zone-b": 2, "zone-c": 16},
	"loaded": {"zone-a": 5, "zone-b": 5, "zone-c": 40},
}

// actions maps Services to the action that recommend has for them.
type actions map[string]string

var (
	firstStep = actions{"quiet": "Overlap", "loaded": "Overlap"}
	noStep    = actions{"quiet": "None", "loaded": "None"}
)

// shares maps Services to the least share of their requests that their hints must keep in zone.
type shares map[string]float64

var (
	withoutHints = shares{"quiet": 0.33, "loaded": 0.33}
	// zone-c has two of the four or five pods that its traffic needs, and the other zones need fewer.
	// The pods of quiet are so near to idle that its start may go on waiting for traffic.
	inTheEnd = shares{"quiet": 0.33, "loaded": 0.4}
)

func thePrintedCommandsTakeTwoServicesThereAndBack(t *testing.T) {
	createQuietAndLoaded(t)
	terminal := newTerminal(t)
	original := settingsOfServices(t)

	// recommend needs no installation, but samples from after the pods' warm-up.
	awaitActions(t, terminal, firstStep, 2*patience)
	// Nothing has changed yet, so requests that fail here show that the machine is too busy.
	expectRequests(t, "the control, without zonewise")
	expectShares(t, "without hints", withoutHints)
	expectAdviceUnderTheSmallestRole(t, terminal)
	expectAdviceInTheDump(t, terminal)

	installByTheManual(t, terminal)
	script := followReport(t, terminal)
	if settings := settingsOfServices(t); strings.Contains(settings, "spread") || strings.Contains(settings, "safety-net") {
		t.Fatalf("a Service has more than one setting:\n%s", settings)
	}
	awaitStart(t)
	expectRequests(t, "the installation and the changes")
	expectNarrowing(t, terminal, "after the script")
	expectSecondRunChangesNothing(t, terminal)
	writeGitState(t, terminal)

	undo(t, terminal, script)
	awaitHints(t, "quiet", unhinted)
	awaitHints(t, "loaded", unhinted)
	time.Sleep(proxyDelay)
	expectRequests(t, "the second run and the undo")
	expectShares(t, "after the undo", withoutHints)
	expectSettings(t, original)

	applyAfresh(t, terminal)
	expectNarrowing(t, terminal, "applied afresh")
}

// awaitStart waits for the first hints, under which every pod serves every zone.
func awaitStart(t *testing.T) {
	t.Helper()
	for name := range shopRates {
		awaitHints(t, name, "a:abc,abc b:abc,abc c:abc,abc")
	}
}

// expectNarrowing waits for the end of the start, and then checks the result.
func expectNarrowing(t *testing.T, terminal terminal, period string) {
	t.Helper()
	began := time.Now()
	time.Sleep(settlingTime)
	check(t, kube.Eventually(defaultNarrowingTime-settlingTime, func() error {
		if share := shareByHints(t, "loaded"); share < inTheEnd["loaded"] {
			return fmt.Errorf("the hints keep %.2f in zone, and the tuning is %q", share, storedTuning(t, "loaded"))
		}
		// The first step of a start already keeps that share.
		return hasNoStart(t, "loaded")
	}))
	t.Logf("%s: the start has ended within %s", period, time.Since(began).Round(time.Second))
	show(t, terminal, recommend+" shop/loaded")
	expectRequests(t, period+", the narrowing")
	expectShares(t, period+", in the end", inTheEnd)
}

// writeGitState writes an overlay with both Services, and with the file of recommend.
func writeGitState(t *testing.T, terminal terminal) {
	t.Helper()
	folder := filepath.Join(terminal.folder, "git")
	check(t, os.Mkdir(folder, 0o755))
	for name, text := range map[string]string{
		"kustomization.yaml": "{namespace: shop, resources: [services.yaml], transformers: [hints.yaml]}",
		"services.yaml":      serviceManifest("quiet", "quiet", "") + serviceManifest("loaded", "loaded", ""),
	} {
		check(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644))
	}
	show(t, terminal, recommend+" -n shop -o kustomize > git/hints.yaml && kubectl kustomize git")
}

// applyAfresh creates both Services anew from the overlay, so that no measurement is left.
func applyAfresh(t *testing.T, terminal terminal) {
	t.Helper()
	// The Services get new addresses, so the clients pause.
	none := rates{"zone-a": 0, "zone-b": 0, "zone-c": 0}
	callAll(t, map[string]rates{"quiet": none, "loaded": none})
	run(t, "kubectl", "-n", shop, "delete", "services", "--all", "--cascade=foreground")
	show(t, terminal, "kubectl apply -k git")
	awaitStart(t)
	time.Sleep(proxyDelay)
	callAll(t, shopRates)
}

func createQuietAndLoaded(t *testing.T) {
	manifests := kube.LimitedServers("quiet", 6, time.Millisecond, "100m") +
		kube.LimitedServers("loaded", 6, 3400*time.Microsecond, "60m")
	for _, zone := range zones {
		manifests += kube.Client(zone)
	}
	for name := range shopRates {
		manifests += serviceManifest(name, name, "")
	}
	create(t, manifests)
	run(t, "kubectl", "-n", shop, "wait", "--for", "condition=Ready", "pod", "-l", "role=client", "--timeout", patience.String())
	for name := range shopRates {
		awaitHints(t, name, unhinted)
	}
	time.Sleep(proxyDelay)
	callAll(t, shopRates)
}

// expectRequests logs the requests since the last count. All of them must have succeeded.
func expectRequests(t *testing.T, period string) map[string]traffic {
	t.Helper()
	counted := callAll(t, shopRates)
	for _, name := range slices.Sorted(maps.Keys(counted)) {
		it := counted[name]
		t.Logf("%s: %s answered %d requests, %.0f %% in zone, and %d failed; hints %s",
			period, name, it.total, 100*it.inZone(), it.errors, kube.Hints(endpointsOf(t, name)))
		if it.errors > 0 {
			t.Errorf("%s: %d requests to %s failed", period, it.errors, name)
		}
	}
	return counted
}

// expectShares checks the hints, and that the requests of the next half minute follow them.
func expectShares(t *testing.T, period string, least shares) {
	t.Helper()
	before := map[string]float64{}
	for name := range shopRates {
		before[name] = shareByHints(t, name)
	}
	time.Sleep(30 * time.Second)
	for name, counted := range expectRequests(t, period) {
		// The load loop can change the hints during the measurement.
		after := shareByHints(t, name)
		low, high := min(before[name], after), max(before[name], after)
		if low < least[name] {
			t.Errorf("%s: the hints of %s keep %.2f in zone, which is below %.2f", period, name, low, least[name])
		}
		// kube-proxy picks pods at random, so the count may be off by four standard deviations.
		noise := 4 * math.Sqrt(low*(1-low)/float64(max(counted.total, 1)))
		if share := counted.inZone(); counted.total == 0 || share < low-noise || share > high+noise {
			t.Errorf("%s: %s keeps %.2f in zone, but its hints give %.2f to %.2f", period, name, share, low, high)
		}
	}
}

// shareByHints computes the share of a Service's requests that its hints keep in zone.
func shareByHints(t *testing.T, service string) float64 {
	t.Helper()
	endpoints := endpointsOf(t, service)
	var kept, total float64
	for zone, rate := range shopRates[service] {
		own := slices.DeleteFunc(slices.Clone(endpoints), func(it kube.Endpoint) bool { return it.Zone != zone })
		local, all := serving(own, zone), serving(endpoints, zone)
		if all == 0 {
			local, all = len(own), len(endpoints)
		}
		kept += rate * float64(local) / float64(all)
		total += rate
	}
	return kept / total
}

// recommended is a Service in the JSON of recommend.
type recommended struct{ Namespace, Name, Action, Reason, Message string }

// recommendation runs a command of recommend, and returns its Services in the namespace shop by name.
func recommendation(terminal terminal, command string) (map[string]recommended, error) {
	output, err := terminal.run(command + " -o json")
	if err != nil {
		return nil, err
	}
	var report struct{ Services []recommended }
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		return nil, err
	}
	services := map[string]recommended{}
	for _, service := range report.Services {
		if service.Namespace == shop {
			services[service.Name] = service
		}
	}
	return services, nil
}

func hasActions(terminal terminal, command string, wanted actions) error {
	services, err := recommendation(terminal, command)
	if err != nil {
		return err
	}
	for name, action := range wanted {
		if services[name].Action != action {
			return fmt.Errorf("%s has %+v instead of %s for %s", command, services[name], action, name)
		}
	}
	return nil
}

func awaitActions(t *testing.T, terminal terminal, wanted actions, limit time.Duration) {
	t.Helper()
	start := time.Now()
	check(t, kube.Eventually(limit, func() error { return hasActions(terminal, recommend, wanted) }))
	t.Logf("recommend has %v after %s", wanted, time.Since(start).Round(time.Second))
	show(t, terminal, recommend+" shop/loaded")
}

// show runs a command, and logs and returns what it prints.
func show(t *testing.T, terminal terminal, command string) string {
	t.Helper()
	output, err := terminal.run(command)
	check(t, err)
	t.Logf("$ %s\n%s", command, output)
	return output
}

// installByTheManual runs the quickstart's commands for the installation.
func installByTheManual(t *testing.T, terminal terminal) {
	t.Helper()
	for _, command := range blocksOf(t, "examples/shop/README.md", "## 3. Install zonewise")[0].lines {
		if !isBuild(command) {
			show(t, terminal, command)
		}
	}
}

// followReport runs the command that recommend prints to apply its script for single Services. It returns the script's name.
func followReport(t *testing.T, terminal terminal) string {
	t.Helper()
	for _, command := range printedCommands(show(t, terminal, recommend+" shop/quiet shop/loaded")) {
		show(t, terminal, command)
		if _, script, found := strings.Cut(command, "sh -e "); found {
			show(t, terminal, "cat "+script)
			return script
		}
	}
	t.Fatal("recommend prints no command that applies a script")
	return ""
}

// commandLine tells a report's commands from the reasons, which are indented too.
var commandLine = regexp.MustCompile(`^  (kubectl |\(set |zonewise recommend )`)

// printedCommands returns the commands in a report. A command that continues on the next line becomes one line.
func printedCommands(output string) []string {
	var commands []string
	for line := range strings.Lines(strings.NewReplacer("\\\n", "", "&&\n", "&&").Replace(output)) {
		if commandLine.MatchString(line) {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

func expectSecondRunChangesNothing(t *testing.T, terminal terminal) {
	t.Helper()
	before := settingsOfServices(t)
	// The gate has no answer while a Service lacks a steady sample.
	check(t, kube.Eventually(settlingTime, func() error { return hasActions(terminal, recommend+" --fail-on actions", noStep) }))
	if commands := printedCommands(show(t, terminal, recommend)); len(commands) > 0 {
		t.Errorf("the second run prints the commands %q", commands)
	}
	if output := show(t, terminal, recommend+" -o kubectl > second.sh && sh -e second.sh"); output != "" {
		t.Error("the second script runs commands")
	}
	expectSettings(t, before)
}

// undo runs the command in the heading of a script.
func undo(t *testing.T, terminal terminal, script string) {
	t.Helper()
	text, err := terminal.run("cat " + script)
	check(t, err)
	_, rest, found := strings.Cut(text, "undoes a whole script:\n# ")
	if !found {
		t.Fatalf("the heading of %s has no undo:\n%s", script, text)
	}
	command, _, _ := strings.Cut(rest, "\n")
	show(t, terminal, strings.Replace(command, "FILE", script, 1))
}

// settingsOfServices returns the annotations and the spec of each Service in the namespace shop.
func settingsOfServices(t *testing.T) string {
	t.Helper()
	return run(t, "kubectl", "-n", shop, "get", "services", "-o", `jsonpath={range .items[*]}{.metadata.annotations} {.spec}{"\n"}{end}`)
}

func expectSettings(t *testing.T, wanted string) {
	t.Helper()
	if settings := settingsOfServices(t); settings != wanted {
		t.Errorf("the Services have\n%sinstead of\n%s", settings, wanted)
	}
}

func expectAdviceUnderTheSmallestRole(t *testing.T, terminal terminal) {
	const name = "zonewise-preview"
	role := blocksOf(t, "docs/security.md", "### The preview")[0]
	check(t, kube.Apply(shop, strings.Join(role.lines, "\n")))
	defer run(t, "kubectl", "delete", "clusterrole,clusterrolebinding", name, "--ignore-not-found")
	run(t, "kubectl", "create", "clusterrolebinding", name, "--clusterrole", name, "--user", "guest")
	// A role applies after a short delay.
	eventually(t, func() error { return namesQuietAsCandidate(terminal, preview+" --as guest") })
	check(t, hasActions(terminal, recommend+" --as guest", firstStep))
}

func expectAdviceInTheDump(t *testing.T, terminal terminal) {
	for _, command := range blocksOf(t, "docs/cli.md", "## Files")[0].lines[:3] {
		show(t, terminal, command)
	}
	check(t, namesQuietAsCandidate(terminal, preview+" -f cluster.json"))
	check(t, hasActions(terminal, recommend+" -f cluster.json", firstStep))
}

func namesQuietAsCandidate(terminal terminal, command string) error {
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
	if found := report.SafetyNetPreview.Candidates; !slices.Contains(found, candidate{"shop/quiet"}) {
		return fmt.Errorf("%s has the candidates %v", command, found)
	}
	return nil
}
