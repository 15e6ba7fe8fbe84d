package main

import (
	"bufio"
	"encoding/binary"
	"log"
	"math"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"time"

	"zonewise.dev/nodes/workload/control"
)

// Each caller has one connection, and sends one request in a period. So 30 requests a second make a pool of 120.
const period = 4 * time.Second

// Callers start at multiples of a slot, so the client wakes once for many of them.
const slot = 200 * time.Millisecond

const timeout = 3 * time.Second

type client struct {
	lock sync.Mutex
	// callers has a channel for each caller of a Service. Closing it ends the caller.
	callers map[string][]chan struct{}
	counts  control.Counts
}

func startClient() {
	c := &client{callers: map[string][]chan struct{}{}, counts: control.Counts{}}
	handle(control.TargetsPath, c.setTargets)
	handle(control.BytesPath, interfaceBytes)
}

// setTargets starts or ends callers until each Service has its rate. The other callers keep their connections.
func (c *client) setTargets(targets control.Targets) control.Counts {
	c.lock.Lock()
	defer c.lock.Unlock()
	for service, target := range targets {
		callers, isKnown := c.callers[service]
		wanted := int(math.Round(target.RequestsPerSecond * period.Seconds()))
		for len(callers) < wanted {
			// The first callers stand for a pool that has run for long, so their connections have all ages.
			var age time.Duration
			if !isKnown {
				age = time.Duration(rand.Float64() * float64(target.Lifetime))
			}
			stop := make(chan struct{})
			callers = append(callers, stop)
			go c.keepCalling(service, &caller{target: target, firstAge: age}, stop)
		}
		for _, stop := range callers[wanted:] {
			close(stop)
		}
		c.callers[service] = callers[:wanted]
	}
	counts := c.counts
	c.counts = control.Counts{}
	return counts
}

func (c *client) keepCalling(service string, caller *caller, stop <-chan struct{}) {
	defer caller.hangUp()
	time.Sleep(time.Until(time.Now().Add(slot + rand.N(period)).Truncate(slot)))
	ticks := time.Tick(period)
	for {
		dials := caller.connection == nil
		pod, err := caller.call(time.Now().Add(timeout))
		c.count(service, pod, dials, err)
		select {
		case <-stop:
			return
		case <-ticks:
		}
	}
}

func (c *client) count(service, pod string, hasDialed bool, err error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	count, isKnown := c.counts[service]
	if !isKnown {
		count.Answers = map[string]int{}
	}
	if hasDialed {
		count.Dials++
	}
	if err == nil {
		count.Answers[pod]++
	} else {
		log.Printf("%s: %v", service, err)
		count.Errors++
	}
	c.counts[service] = count
}

type caller struct {
	target     control.Target
	firstAge   time.Duration
	connection *net.TCPConn
	expires    time.Time
}

// call sends one request, and returns the name of the pod that answers.
func (c *caller) call(deadline time.Time) (string, error) {
	if c.connection == nil {
		if err := c.dial(deadline); err != nil {
			return "", err
		}
	}
	pod, err := request(c.connection, deadline)
	if err != nil || time.Now().After(c.expires) {
		c.hangUp()
	}
	return pod, err
}

func (c *caller) dial(deadline time.Time) error {
	dialer := net.Dialer{Deadline: deadline}
	connection, err := dialer.Dial("tcp", c.target.Address)
	if err != nil {
		return err
	}
	c.connection = connection.(*net.TCPConn)
	lifetime := time.Duration((0.75 + rand.Float64()/2) * float64(c.target.Lifetime))
	c.expires = time.Now().Add(lifetime - c.firstAge)
	c.firstAge = 0
	return resetOnClose(c.connection)
}

// resetOnClose frees the entry in the conntrack table within seconds. An orderly close would keep it for two minutes.
func resetOnClose(connection *net.TCPConn) error {
	return connection.SetLinger(0)
}

func (c *caller) hangUp() {
	if c.connection != nil {
		c.connection.Close()
		c.connection = nil
	}
}

func request(connection net.Conn, deadline time.Time) (string, error) {
	if err := connection.SetDeadline(deadline); err != nil {
		return "", err
	}
	if err := binary.Write(connection, binary.BigEndian, deadline.UnixNano()); err != nil {
		return "", err
	}
	line, err := bufio.NewReaderSize(connection, 128).ReadString('\n')
	return strings.TrimSpace(line), err
}
