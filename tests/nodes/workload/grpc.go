package main

import (
	"context"
	"log"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"zonewise.dev/nodes/workload/control"
)

// serveGRPC answers requests and probes. The function that it returns asks the clients to
// reconnect, and waits for their open requests. With a maxAge of 0, connections have no limit.
func (s *server) serveGRPC(listener net.Listener, maxAge time.Duration) (stop func()) {
	server := grpc.NewServer(grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: maxAge}))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	methods := []grpc.MethodDesc{{MethodName: "Call", Handler: s.answerGRPC}}
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Workload", Methods: methods}, nil)
	go func() {
		if err := server.Serve(listener); err != nil {
			log.Fatal(err)
		}
	}()
	return server.GracefulStop
}

func (s *server) answerGRPC(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	var deadline wrapperspb.Int64Value
	if err := decode(&deadline); err != nil {
		return nil, err
	}
	if !s.cpu.burnBefore(time.Unix(0, deadline.Value), time.Duration(s.cost.Load())) {
		return nil, context.DeadlineExceeded
	}
	return wrapperspb.String(s.pod), nil
}

// channels are gRPC clients with the library's defaults, so each keeps its one connection, even
// after a timeout. They take turns, so all connections carry the same load.
type channels chan *grpc.ClientConn

func newChannels(stream control.Stream) channels {
	c := make(channels, stream.Channels)
	for range stream.Channels {
		client, err := grpc.NewClient("passthrough:///"+stream.Address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			log.Fatal(err)
		}
		c <- client
	}
	return c
}

func (c channels) call(deadline time.Time) (string, error) {
	client := <-c
	c <- client

	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	var pod wrapperspb.StringValue
	err := client.Invoke(ctx, "/Workload/Call", wrapperspb.Int64(deadline.UnixNano()), &pod)
	return pod.Value, err
}
