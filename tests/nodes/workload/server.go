package main

import (
	"encoding/binary"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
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

func (b *burner) spin(amount time.Duration) {
	b.due += amount
	for usedCPU() < b.due {
	}
}

func (b *burner) idle(millicores float64) {
	const interval = 500 * time.Millisecond
	for range time.Tick(interval) {
		b.burn(time.Duration(millicores / 1000 * float64(interval)))
	}
}

func startServer(arguments []string) {
	flags := flag.NewFlagSet("server", flag.ExitOnError)
	cost := flags.Duration("cost", 0, "CPU time for each request")
	flags.Parse(arguments)
	pod, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", fmt.Sprint(":", control.RequestPort))
	if err != nil {
		log.Fatal(err)
	}
	cpu := &burner{due: usedCPU()}
	handle(control.IdlePath, func(millicores float64) struct{} {
		go cpu.idle(millicores)
		return struct{}{}
	})
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go answer(connection, pod, cpu, *cost)
		}
	}()
}

func answer(connection net.Conn, pod string, cpu *burner, cost time.Duration) {
	defer connection.Close()
	for {
		var deadline int64
		if err := binary.Read(connection, binary.BigEndian, &deadline); err != nil {
			return
		}
		if !cpu.burnBefore(time.Unix(0, deadline), cost) {
			return
		}
		if _, err := fmt.Fprintln(connection, pod); err != nil {
			return
		}
	}
}
