package main

import (
	"bufio"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"zonewise.dev/nodes/workload/control"
)

// burner makes the process use a given amount of CPU time. What the kernel and the runtime use counts toward it, so a
// request costs the same on a fast machine and on a busy one.
type burner struct {
	lock sync.Mutex
	due  time.Duration
}

func usedCPU() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (b *burner) burn(amount time.Duration) {
	b.lock.Lock()
	defer b.lock.Unlock()
	b.spin(amount)
}

// burnBefore waits for its turn, and burns nothing if the deadline has passed by then. It reports whether it has burned.
func (b *burner) burnBefore(deadline time.Time, amount time.Duration) bool {
	b.lock.Lock()
	defer b.lock.Unlock()
	if time.Now().After(deadline) {
		return false
	}
	b.spin(amount)
	return true
}

// maxCredit is how much of the overhead can count toward later work. Without a limit, the probes of a pod that has long been
// idle would pay for its first requests.
const maxCredit = 8 * time.Millisecond

func (b *burner) spin(amount time.Duration) {
	b.due = max(b.due, usedCPU()-maxCredit) + amount
	for usedCPU() < b.due {
	}
}

// interval is how often a server does work that no request has caused.
const interval = 500 * time.Millisecond

func (b *burner) idle(millicores float64) {
	for range time.Tick(interval) {
		b.burn(time.Duration(millicores / 1000 * float64(interval)))
	}
}

// fade burns an amount within a minute, at a rate that falls evenly to nothing, as a compiler at run time does.
func (b *burner) fade(amount time.Duration) {
	const turns = time.Minute / interval
	for left := turns; left > 0; left-- {
		time.Sleep(interval)
		b.burn(amount * 2 * left / (turns * (turns + 1)))
	}
}

type server struct {
	pod string
	cpu *burner
	// cost is the CPU time of a request, in nanoseconds.
	cost atomic.Int64
}

// startServer returns what the server does last before it exits.
func startServer(arguments []string) (drain func()) {
	flags := flag.NewFlagSet("server", flag.ExitOnError)
	cost := flags.Duration("cost", 0, "CPU time for each request")
	warmUp := flags.Duration("warm-up", 0, "CPU time before the server listens, and again in its first minute")
	usesGRPC := flags.Bool("grpc", false, "speak gRPC")
	maxAge := flags.Duration("max-age", 0, "gRPC's MaxConnectionAge (default: no limit)")
	flags.Parse(arguments)
	pod, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	s := &server{pod: pod, cpu: &burner{due: usedCPU()}}
	s.cost.Store(int64(*cost))
	if *warmUp > 0 {
		s.cpu.burn(*warmUp)
		go s.cpu.fade(*warmUp)
	}
	listener, err := net.Listen("tcp", fmt.Sprint(":", control.RequestPort))
	if err != nil {
		log.Fatal(err)
	}
	handle(control.IdlePath, func(millicores float64) struct{} {
		go s.cpu.idle(millicores)
		return struct{}{}
	})
	handle(control.SlowPath, func(factor float64) struct{} {
		s.cost.Store(int64(factor * float64(*cost)))
		return struct{}{}
	})
	if *usesGRPC {
		return s.serveGRPC(listener, *maxAge)
	}
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go s.serve(connection)
		}
	}()
	return func() {}
}

func (s *server) serve(connection net.Conn) {
	defer connection.Close()
	requests := bufio.NewReaderSize(connection, 256)
	first, err := requests.Peek(1)
	if err != nil {
		return
	}
	answer := s.answer
	// No deadline before the year 2132 starts with the first letter of GET.
	if first[0] == 'G' {
		answer = s.answerHTTP
	}
	for answer(requests, connection) {
	}
}

// answer answers one request, and reports whether the connection stays open.
func (s *server) answer(requests *bufio.Reader, answers io.Writer) bool {
	var deadline int64
	if err := binary.Read(requests, binary.BigEndian, &deadline); err != nil {
		return false
	}
	if !s.cpu.burnBefore(time.Unix(0, deadline), time.Duration(s.cost.Load())) {
		return false
	}
	_, err := fmt.Fprintln(answers, s.pod)
	return err == nil
}
