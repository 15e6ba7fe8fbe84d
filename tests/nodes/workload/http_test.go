package main

import (
	"bufio"
	"bytes"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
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
	clients := newTransports(listener.Addr().String())
	for range 10 * transportsPerZone {
		if pod, err := clients.call(time.Now().Add(time.Minute)); pod != "web-1" || err != nil {
			t.Fatal(pod, err)
		}
	}
	if found := connections.Load(); found > transportsPerZone {
		t.Errorf("%d connections", found)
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
