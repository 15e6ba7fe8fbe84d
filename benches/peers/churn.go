package main

import (
	"context"
	"flag"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// runChurn changes the cluster of runFill: each Node posts its status once, while Services replace their Pods one by one.
func runChurn(ctx context.Context, args []string, _ io.Writer) error {
	flags := flag.NewFlagSet("churn", flag.ContinueOnError)
	kubeconfig := flags.String("kubeconfig", "", "kubeconfig `file` of the cluster")
	nodes := flags.Int("nodes", 5000, "how many Nodes send a heartbeat")
	services := flags.Int("services", 1000, "how many Services roll out")
	if err := parse(flags, args); err != nil {
		return err
	}
	clients, err := connect(*kubeconfig)
	if err != nil {
		return err
	}
	f := &filler{clients: clients, nodes: *nodes, now: metav1.Now()}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return inParallel(ctx, *nodes, f.heartbeat) })
	group.Go(func() error { return inParallel(ctx, *services, f.rollOut) })
	return group.Wait()
}

func (f *filler) rollOut(ctx context.Context, number int) error {
	service := filledService(number)
	slices := f.clients.DiscoveryV1().EndpointSlices(service.Namespace)
	slice, err := slices.Get(ctx, filledSlice(service, nil, f.now).Name, metav1.GetOptions{})
	for i := 0; err == nil && i < len(slice.Endpoints); i++ {
		slice.Endpoints[i].Addresses = []string{podAddress(f.nodes+number, 2+i)}
		slice.Endpoints[i].TargetRef.UID = uid(fmt.Sprint("new Pod ", number, i))
		slice, err = slices.Update(ctx, slice, metav1.UpdateOptions{FieldManager: controllerManager})
	}
	return err
}
