package main

import (
	"cmp"
	"log"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"zonewise.dev/nodes/workload/control"
)

// poolSize is the number of connections to a Service. At 100 requests a second that all time out, none waits for one.
const poolSize = 200

// scheduler follows a control.Schedule.
type scheduler struct {
	lock sync.Mutex
	// records has an entry for each period of each Service.
	records map[string][]*record
	// replaced closes when the next schedule arrives.
	replaced chan struct{}
}

// record collects the result of one period of one Service.
type record struct {
	// pending counts the requests that have not ended, and the period itself until its last request is sent.
	pending sync.WaitGroup
	lock    sync.Mutex
	result  control.Result
}

func startScheduler() {
	s := &scheduler{records: map[string][]*record{}, replaced: make(chan struct{})}
	handle(control.SchedulePath, s.follow)
	handle(control.ResultsPath, s.results)
}

func (s *scheduler) follow(schedule control.Schedule) struct{} {
	s.lock.Lock()
	defer s.lock.Unlock()
	close(s.replaced)
	s.replaced = make(chan struct{})
	for service, stream := range schedule.Streams {
		var records []*record
		for range stream.Rates {
			r := &record{result: control.Result{Answers: map[string]int{}, Latencies: map[int]int{}, Messages: map[string]int{}}}
			r.pending.Add(1)
			records = append(records, r)
		}
		s.records[service] = records
		go send(schedule, stream, records, s.replaced)
	}
	return struct{}{}
}

func (s *scheduler) results(period int) control.Results {
	s.lock.Lock()
	defer s.lock.Unlock()
	results := control.Results{}
	for service, records := range s.records {
		records[period].pending.Wait()
		results[service] = records[period].result
	}
	return results
}

func send(schedule control.Schedule, stream control.Stream, records []*record, replaced <-chan struct{}) {
	call := newPool(stream).call
	if stream.UsesGoHTTP {
		call = newTransports(stream).call
	}
	if stream.Channels > 0 {
		call = newChannels(stream).call
	}
	for period, r := range records {
		start := schedule.Start.Add(time.Duration(period) * control.Period)
		for _, offset := range arrivals(schedule.Seed, period, stream.Rates[period]) {
			due := start.Add(offset)
			select {
			case <-replaced:
				return
			case <-time.After(time.Until(due)):
			}
			r.pending.Go(func() { r.measure(call, due, cmp.Or(stream.Timeout, control.Timeout)) })
		}
		r.pending.Done()
	}
}

// arrivals returns the moments of a Poisson process, from the start of a period.
func arrivals(seed uint64, period int, rate float64) []time.Duration {
	random := rand.New(rand.NewPCG(seed, uint64(period)))
	var moments []time.Duration
	for second := random.ExpFloat64() / rate; second < control.Period.Seconds(); second += random.ExpFloat64() / rate {
		moments = append(moments, time.Duration(second*float64(time.Second)))
	}
	return moments
}

// measure sends one request. Its latency counts from the moment at which it was due, so a late client hides nothing.
func (r *record) measure(call func(deadline time.Time) (string, error), due time.Time, timeout time.Duration) {
	delay := time.Since(due)
	pod, err := call(due.Add(timeout))
	latency := time.Since(due)

	r.lock.Lock()
	defer r.lock.Unlock()
	r.result.Delay = max(r.result.Delay, delay)
	switch {
	case latency >= timeout:
		r.result.Timeouts++
	case err != nil:
		log.Print(err)
		r.result.Errors++
		r.result.Messages[err.Error()]++
	default:
		r.result.Answers[pod]++
		r.result.Latencies[int(math.Ceil(latency.Seconds()*1000))]++
	}
}

// pool holds the callers that have no request. They take turns, so all connections carry the same load.
type pool chan *caller

func newPool(stream control.Stream) pool {
	p := make(pool, poolSize)
	for range poolSize {
		// The pool stands for one that has run for long, so its connections have all ages.
		age := time.Duration(rand.Float64() * float64(stream.Lifetime))
		p <- &caller{target: control.Target{Address: stream.Address, Lifetime: stream.Lifetime}, firstAge: age}
	}
	return p
}

func (p pool) call(deadline time.Time) (string, error) {
	c := <-p
	defer func() { p <- c }()
	// A connection of a quiet pool can expire long before its next turn.
	if time.Now().After(c.expires) {
		c.hangUp()
	}
	return c.call(deadline)
}
