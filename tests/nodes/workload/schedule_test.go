package main

import (
	"net"
	"slices"
	"testing"
	"time"

	"zonewise.dev/nodes/workload/control"
)

func TestArrivalsKeepTheirRateAndRepeatWithTheSeed(t *testing.T) {
	total := 0
	for period := range 200 {
		total += len(arrivals(1, period, 20))
	}
	if total < 19_500 || total > 20_500 {
		t.Errorf("%d arrivals in 1,000 s", total)
	}
	if !slices.Equal(arrivals(1, 7, 20), arrivals(1, 7, 20)) || slices.Equal(arrivals(1, 7, 20), arrivals(1, 8, 20)) {
		t.Error("the arrivals do not depend on the seed and the period alone")
	}
	if len(arrivals(1, 0, 0)) > 0 {
		t.Error("a rate of 0 has arrivals")
	}
}

func TestARequestEndsAsAnAnswerATimeoutOrAnError(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		// The server hangs up on its second connection.
		if connection, err := listener.Accept(); err == nil {
			go (&server{pod: "web-1", cpu: &burner{}}).serve(connection)
		}
		if connection, err := listener.Accept(); err == nil {
			connection.Close()
		}
	}()
	defer listener.Close()
	connections := newPool(control.Stream{Address: listener.Addr().String()}).call
	r := record{result: control.Result{Answers: map[string]int{}, Latencies: map[int]int{}, Messages: map[string]int{}}}
	r.measure(connections, time.Now(), control.Timeout)
	r.measure(connections, time.Now(), control.Timeout)
	r.measure(connections, time.Now().Add(-control.Timeout), control.Timeout)
	if r.result.Answers["web-1"] != 1 || r.result.Errors != 1 || r.result.Timeouts != 1 || r.result.Delay < control.Timeout {
		t.Errorf("%+v", r.result)
	}
}

func TestAnExpiredRequestCostsNothing(t *testing.T) {
	var cpu burner
	if cpu.burnBefore(time.Now().Add(-time.Second), time.Millisecond) || cpu.due != 0 {
		t.Errorf("%s are due", cpu.due)
	}
}
