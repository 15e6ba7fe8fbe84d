package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"zonewise.dev/nodes/workload/control"
)

// deadlineHeader lets a server drop an expired request. With one thread, it would notice a closed connection too late.
const deadlineHeader = "Deadline"

// usualClients is the number of client processes that a zone stands for. Each has its own Transport.
const usualClients = 20

// transports calls a Service as Go programs do by default: each keeps up to two idle connections, and dials if both are in use.
type transports struct {
	url  string
	text string
	all  []*http.Transport
}

func newTransports(stream control.Stream) transports {
	t := transports{url: "http://" + stream.Address + stream.Page.Path, text: stream.Page.Text}
	for range cmp.Or(stream.Clients, usualClients) {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		transport.Proxy = nil
		dial := transport.DialContext
		transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			connection, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return connection, resetOnClose(connection.(*net.TCPConn))
		}
		t.all = append(t.all, transport)
	}
	return t
}

func (t transports) call(deadline time.Time) (string, error) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.url, nil)
	if err != nil {
		return "", err
	}
	request.Header.Set(deadlineHeader, deadline.Format(time.RFC3339Nano))
	response, err := t.all[rand.N(len(t.all))].RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || t.text == "" {
		return string(body), err
	}
	if response.StatusCode != http.StatusOK || !strings.Contains(string(body), t.text) {
		return "", fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(body)))
	}
	return t.text, nil
}

// answerHTTP answers one GET, and reports whether the connection stays open. A request without a deadline is a probe: it
// waits in the queue like any other, but costs nothing.
func (s *server) answerHTTP(requests *bufio.Reader, answers io.Writer) bool {
	request, err := http.ReadRequest(requests)
	if err != nil {
		return false
	}
	deadline, err := time.Parse(time.RFC3339Nano, request.Header.Get(deadlineHeader))
	if err != nil {
		s.cpu.burn(0)
	} else if !s.cpu.burnBefore(deadline, time.Duration(s.cost.Load())) {
		return false
	}
	_, err = fmt.Fprintf(answers, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(s.pod), s.pod)
	return err == nil && !request.Close
}
