package main

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"zonewise.dev/nodes/workload/control"
)

func TestGosTransportsKeepTheirConnections(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	s := &server{pod: "web-1", cpu: &burner{}}
	var connections atomic.Int32
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			go s.serve(connection)
		}
	}()
	clients := newTransports(control.Stream{Address: listener.Addr().String()})
	for range 10 * usualClients {
		if pod, err := clients.call(time.Now().Add(time.Minute)); pod != "web-1" || err != nil {
			t.Fatal(pod, err)
		}
	}
	if found := connections.Load(); found > usualClients {
		t.Errorf("%d connections", found)
	}
}

func TestAPageNeedsItsTextAndTheStatusOK(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if request.URL.Path == "/broken" {
			response.WriteHeader(http.StatusInternalServerError)
		}
		io.WriteString(response, request.URL.RawQuery)
	}))
	defer server.Close()
	for path, isGood := range map[string]bool{"/?a-driver": true, "/?null": false, "/broken?a-driver": false} {
		clients := newTransports(control.Stream{Address: server.Listener.Addr().String(), Page: control.Page{Path: path, Text: "driver"}})
		if _, err := clients.call(time.Now().Add(time.Minute)); (err == nil) != isGood {
			t.Errorf("%s has the error %v", path, err)
		}
	}
}

func TestAProbeIsAnsweredAndAnExpiredGetIsDropped(t *testing.T) {
	s := &server{pod: "web-1", cpu: &burner{}}
	for header, isAnswered := range map[string]bool{"Connection: close": true, deadlineHeader + ": 2020-01-01T00:00:00Z": false} {
		request := bufio.NewReader(strings.NewReader("GET / HTTP/1.1\r\nHost: web\r\n" + header + "\r\n\r\n"))
		var answer bytes.Buffer
		staysOpen := s.answerHTTP(request, &answer)
		if staysOpen || strings.HasPrefix(answer.String(), "HTTP/1.1 200") != isAnswered {
			t.Errorf("%s: the answer is %q, and the connection stays open: %v", header, &answer, staysOpen)
		}
	}
}
