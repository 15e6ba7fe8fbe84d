// Command workload is what the pods of the tests and of the benchmark run.
//
//	workload pause    does nothing; it stands for Kubernetes' pause image, which the nodes can't pull
//	workload server   answers each request with the name of its pod, and uses CPU for it
//	workload client   calls Services, and counts which pods answer
//
// A request is its deadline on a TCP connection, as eight bytes of Unix nanoseconds. Its answer is one line. HTTP would cost
// more CPU than the work itself. For probes and for Go's own client, the same port also answers a GET.
// With -grpc, a server speaks only gRPC.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"zonewise.dev/nodes/workload/control"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: workload pause|server|client")
	}
	// With more threads, waking them would cost more CPU than the requests.
	runtime.GOMAXPROCS(1)
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	switch os.Args[1] {
	case "pause":
		<-stop
	case "server":
		drain := startServer(os.Args[2:])
		go serveControl()
		<-stop
		// kube-proxy still sends requests until it has seen that the pod terminates.
		time.Sleep(3 * time.Second)
		drain()
	case "client":
		startClient()
		startScheduler()
		go serveControl()
		<-stop
	default:
		log.Fatalf("unknown command %q", os.Args[1])
	}
}

func serveControl() {
	log.Fatal(http.ListenAndServe(fmt.Sprint(":", control.Port), nil))
}

// handle serves a function whose argument and result are JSON.
func handle[In, Out any](path string, function func(In) Out) {
	http.HandleFunc("POST "+path, func(response http.ResponseWriter, request *http.Request) {
		var argument In
		if err := json.NewDecoder(request.Body).Decode(&argument); err != nil {
			http.Error(response, err.Error(), http.StatusBadRequest)
			return
		}
		if err := json.NewEncoder(response).Encode(function(argument)); err != nil {
			log.Print(err)
		}
	})
}
