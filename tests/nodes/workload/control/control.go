// Package control is what the benchmark and its pods say to each other.
package control

import "time"

const (
	// RequestPort is where a server answers requests.
	RequestPort = 8080
	// Port is where servers and clients take the calls below, as JSON in a POST.
	Port = 8081
	// IdlePath sets the millicores that a server uses without any request.
	IdlePath = "/idle"
	// SlowPath makes each request cost a server this multiple of its -cost.
	SlowPath = "/slow"
	// TargetsPath gives a client its Targets. It returns the Counts since the last call.
	TargetsPath = "/targets"
	// BytesPath returns the bytes that a client has received and sent since its start.
	BytesPath = "/bytes"
	// SchedulePath gives a client its Schedule. A second one ends the first, and uses new connections.
	SchedulePath = "/schedule"
	// ResultsPath takes the index of a period of the Schedule. It returns the Results when the last request has ended.
	ResultsPath = "/results"
)

// Target is a Service that a client calls.
type Target struct {
	Address           string
	RequestsPerSecond float64
	// Lifetime is how long a connection is used, give or take a quarter. With 0, each request has its own.
	Lifetime time.Duration
}

// Targets maps the names of Services to what a client does with them.
type Targets map[string]Target

// Count is what became of a client's requests to one Service.
type Count struct {
	// Answers maps the names of pods to the number of their answers.
	Answers map[string]int `json:"answers"`
	Errors  int            `json:"errors"`
	// Dials counts the requests that needed a new connection.
	Dials int `json:"dials"`
}

// Counts maps the names of Services to their Count.
type Counts map[string]Count
