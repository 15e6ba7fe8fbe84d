package connections

import (
	"fmt"
	"net"
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

// This machine stands for the pod.
const execHere = `shift 5; "$@"`

func TestTheCounterCountsTheConnectionsThatStay(t *testing.T) {
	listener := listen(t)
	connect := func() net.Conn {
		client, err := net.Dial("tcp", listener.Addr().String())
		check(t, err)
		server, err := listener.Accept()
		check(t, err)
		t.Cleanup(func() { client.Close(); server.Close() })
		return server
	}
	connect()
	short := connect()

	// The wait lasts until the test has changed the connections.
	shell := counter(t, listener, "kubectl() { "+execHere+"; }; sleep() { echo; read -r _; }")
	input, err := shell.StdinPipe()
	check(t, err)
	output := start(t, shell)
	readLine(t, output)
	short.Close()
	connect()
	connect()
	_, err = fmt.Fprintln(input)
	check(t, err)

	if got := readLine(t, output); !strings.HasPrefix(got, "1 of 3 ") {
		t.Errorf("one of three connections has stayed, but the counter prints %q", got)
	}
}

func TestTheCounterFailsIfEitherReadFails(t *testing.T) {
	failures := []struct{ name, kubectl, cause string }{
		{"no cat", `shift 5; env PATH=/missing "$@"`, "cat"},
		{"a refused exec or no such pod", `echo 'Error from server' >&2; return 1`, "Error from server"},
		{"one unreadable file", `cat /proc/net/tcp /proc/net/missing`, "/proc/net/missing"},
		{"no output", `true`, "Nothing listens on port"},
		{"only other ports", `cat /proc/net/tcp | grep -v ":$(printf %04X 8080) "`, "Nothing listens on port"},
	}
	for _, failure := range failures {
		broken := "kubectl() { " + failure.kubectl + "; }"
		for read, standIns := range map[string]string{
			"first":  broken + "; sleep() { echo waited; }",
			"second": "kubectl() { " + execHere + "; }; sleep() { " + broken + "; }",
		} {
			t.Run(failure.name+" in the "+read+" read", func(t *testing.T) {
				shell := counter(t, listen(t), standIns)
				var message strings.Builder
				shell.Stderr = &message
				output, err := shell.Output()
				if err == nil || len(output) > 0 || !strings.Contains(message.String(), failure.cause) {
					t.Errorf("the counter ends with %v, prints %q, and reports %q", err, output, &message)
				}
			})
		}
	}
}

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

// counter is a shell that defines the stand-ins, and then runs the page's commands for a listener.
func counter(t *testing.T, listener net.Listener, standIns string) *exec.Cmd {
	if runtime.GOOS != "linux" {
		t.Skip("the counter reads /proc/net")
	}
	port := fmt.Sprint(listener.Addr().(*net.TCPAddr).Port)
	shell := exec.Command("sh", "-c", strings.ReplaceAll(standIns+"\n"+block(t, "sh"), "8080", port))
	shell.Dir = t.TempDir()
	return shell
}
