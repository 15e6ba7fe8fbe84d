package control

import "time"

const (
	// Period is the time for which a Stream keeps one rate, and which one Result covers.
	Period = 5 * time.Second
	// Timeout is how long a scheduled request may take, from the moment at which it is due.
	Timeout = 2 * time.Second
)

// Schedule makes a client send requests at random moments, however many are still unanswered.
type Schedule struct {
	Start time.Time
	// Seed selects the moments. Streams that have the same rate in a period send at the same moments.
	Seed uint64
	// Streams has an entry for each Service.
	Streams map[string]Stream
}

// Stream is what a client sends to one Service.
type Stream struct {
	Address string
	// Lifetime is that of a Target.
	Lifetime time.Duration
	// UsesGoHTTP leaves the connections to Go's default Transport. Lifetime then has no effect.
	UsesGoHTTP bool
	// Clients is the number of processes that UsesGoHTTP stands for, or 20 if it is 0.
	Clients int
	// Page is what UsesGoHTTP gets from a server other than the workload's own.
	Page Page
	// Channels replaces the pool with so many gRPC connections, unless it is 0.
	Channels int
	// Timeout replaces the constant of that name, unless it is 0.
	Timeout time.Duration
	// Rates has the requests a second in each period.
	Rates []float64
}

// Page is an answer that does not name its pod. A Result counts such answers under their Text.
type Page struct {
	Path string
	// Text is a part of each good answer. An answer without it is an error.
	Text string
}

// Result is what became of the requests that were due in one period.
type Result struct {
	// Answers maps the names of pods to the number of their answers.
	Answers map[string]int
	// Latencies maps milliseconds, rounded up, to the number of answers that took so long.
	Latencies map[int]int
	Timeouts  int
	// Errors counts the requests that failed before their timeout.
	Errors int
	// Messages counts the same requests by the message of their error.
	Messages map[string]int
	// Delay is the most by which the client itself was late with a request.
	Delay time.Duration
}

// Results maps the names of Services to their Result.
type Results map[string]Result
