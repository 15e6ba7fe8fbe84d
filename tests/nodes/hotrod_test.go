package nodes

import "zonewise.dev/nodes/workload/control"

// The demo has a lock as a fault to find, which limits a pod of customer to three requests a second.
const hotrodFlags = ", --otel-exporter=stdout, --fix-disable-db-conn-mutex"

// For each request, frontend calls customer and driver once, and route ten times. Only driver speaks gRPC.
var (
	frontend = tier{
		name: "frontend", portName: "http", port: 8080, image: "hotrod", probePath: "/",
		args: "frontend, --customer-service-hostname=${customer}, --driver-service-hostname=${driver}, " +
			"--route-service-hostname=${route}" + hotrodFlags,
	}
	customer = tier{
		name: "customer", portName: "http", port: 8081, image: "hotrod", probePath: "/customer?customer=123",
		args: "customer" + hotrodFlags,
	}
	driver = tier{name: "driver", portName: "main", port: 8082, image: "hotrod", args: "driver" + hotrodFlags}
	route  = tier{
		name: "route", portName: "http", port: 8083, image: "hotrod", probePath: "/route?pickup=1,1&dropoff=2,2",
		args: "route" + hotrodFlags,
	}
	hotrodTiers = []tier{frontend, customer, driver, route}
)

// If a call to route fails, frontend answers "null" with the status 200. So the clients look for the driver's name.
var dispatch = entrance{
	tier: frontend, from: rates{"zone-a": 4, "zone-b": 4, "zone-c": 4}, clients: manyClients,
	page: control.Page{Path: "/dispatch?customer=123", Text: `"Driver":"T`},
}

// simulatedError is a fault that the demo has on purpose, and that no flag turns off. Each fifth call of a driver pod to its mock of Redis
// fails. If requests overlap in the pod, one of them can get three such calls in a row, and gives up.
const simulatedError = "redis timeout"

// grpcError is a part of frontend's answer if its call to driver has failed.
const grpcError = "rpc error"
