// Runs the code and the commands of docs/connections.md on loopback. Needs Node.js and gunicorn.
package connections

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Each program takes the limit in milliseconds, prints its address, and answers with the client's
// address, which names the connection.
const goProgram = `package main

import ("context"; "fmt"; "net"; "net/http"; "os"; "time")

%s

func main() {
	maxAge, _ := time.ParseDuration(os.Args[1] + "ms")
	handler := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RemoteAddr) }
	server := newServer("127.0.0.1:0", http.HandlerFunc(handler), maxAge)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	listener, _ := net.Listen("tcp", server.Addr)
	fmt.Println(listener.Addr())
	server.Serve(listener)
}
`

const nodeProgram = `%s
const server = require("node:http").createServer(({ socket }, response) => {
  response.end(socket.remoteAddress + ":" + socket.remotePort);
});
server.keepAliveTimeout = 0;
limitConnectionAge(server, Number(process.argv[1]));
server.listen(0, "127.0.0.1", () => console.log("127.0.0.1:" + server.address().port));
`

// This file is both the application and the configuration of gunicorn.
const pythonProgram = `
bind = "127.0.0.1:0"
loglevel = "warning"
control_socket_disable = True

def when_ready(server):
    print("%s:%d" % server.LISTENERS[0].getsockname(), flush=True)

async def app(scope, receive, send):
    if scope["type"] == "http":
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": str(scope["client"]).encode()})
`

func TestGoClosesOnlyOldConnections(t *testing.T) {
	folder := t.TempDir()
	source := fmt.Appendf(nil, goProgram, block(t, "go"))
	check(t, os.WriteFile(filepath.Join(folder, "server.go"), source, 0o600))
	build := exec.Command("go", "build", "server.go")
	build.Dir, build.Stderr = folder, os.Stderr
	check(t, build.Run())

	server := filepath.Join(folder, "server")
	t.Run("HTTP1", func(t *testing.T) { closesOnlyOldConnections(t, nil, server) })
	var http2 http.Protocols
	http2.SetUnencryptedHTTP2(true)
	t.Run("HTTP2", func(t *testing.T) { closesOnlyOldConnections(t, &http2, server) })
}

func TestNodeClosesOnlyOldConnections(t *testing.T) {
	closesOnlyOldConnections(t, nil, "node", "--eval", fmt.Sprintf(nodeProgram, block(t, "js")))
}

func TestUvicornWorkerClosesOnlyOldConnections(t *testing.T) {
	folder := t.TempDir()
	worker := "import os\n" + strings.Replace(block(t, "python"), "60", `int(os.environ["LIMIT"]) / 1000`, 1)
	check(t, os.WriteFile(filepath.Join(folder, "worker.py"), []byte(worker), 0o600))
	check(t, os.WriteFile(filepath.Join(folder, "server.py"), []byte(pythonProgram), 0o600))
	// A long idle timeout keeps a slow machine from closing the connection.
	const gunicorn = `cd "$0" && LIMIT=$1 exec gunicorn -k worker.Worker --keep-alive 3600 -c server.py server:app`
	closesOnlyOldConnections(t, nil, "sh", "-c", gunicorn, folder)
}

func closesOnlyOldConnections(t *testing.T, protocols *http.Protocols, command ...string) {
	const pause = 50 * time.Millisecond
	for maxAge, shouldStay := range map[time.Duration]bool{pause / 2: false, time.Hour: true} {
		arguments := append(command[1:], fmt.Sprint(maxAge.Milliseconds()))
		address := readLine(t, start(t, exec.Command(command[0], arguments...)))
		client := http.Client{Transport: &http.Transport{Protocols: protocols}, Timeout: time.Minute}
		connection := func() string {
			response, err := client.Get("http://" + address)
			check(t, err)
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			check(t, err)
			return string(body)
		}

		// HTTP/2 announces the end in a frame of its own, which a request can overtake.
		first, hasStayed := connection(), true
		for range 5 {
			time.Sleep(pause)
			hasStayed = connection() == first
		}
		if hasStayed != shouldStay {
			t.Errorf("with a limit of %v, the connection stays: %v", maxAge, hasStayed)
		}
	}
}

// block returns the page's first block of code in this language.
func block(t *testing.T, language string) string {
	page, err := os.ReadFile("../../docs/connections.md")
	check(t, err)
	_, rest, isFound := strings.Cut(string(page), "```"+language+"\n")
	if !isFound {
		t.Fatalf("the page has no block of %s", language)
	}
	code, _, _ := strings.Cut(rest, "```")
	return code
}

// start runs a command until the test ends, and returns its output.
func start(t *testing.T, command *exec.Cmd) *bufio.Reader {
	command.Stderr = os.Stderr
	output, err := command.StdoutPipe()
	check(t, err)
	check(t, command.Start())
	// After SIGKILL, the workers of gunicorn would stay.
	t.Cleanup(func() { command.Process.Signal(syscall.SIGTERM); command.Wait() })
	return bufio.NewReader(output)
}

func readLine(t *testing.T, output *bufio.Reader) string {
	t.Helper()
	line, err := output.ReadString('\n')
	check(t, err)
	return strings.TrimSpace(line)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
