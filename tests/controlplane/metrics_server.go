package main

import (
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"k8s.io/apiserver/pkg/server/signals"
	"k8s.io/component-base/cli"
	metricsserver "sigs.k8s.io/metrics-server/cmd/metrics-server/app"
)

// scrapedLabel makes metrics-server scrape a node: over HTTPS, at its InternalDNS address and its kubelet's port.
const scrapedLabel = "zonewise.test/scraped"

// frontProxyName is the name by which metrics-server knows the API server.
const frontProxyName = "front-proxy-client"

const metricsService = `apiVersion: v1
kind: Service
metadata: {name: metrics-server}
spec: {type: ExternalName, externalName: localhost}
`

const metricsAPIService = `apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.metrics.k8s.io}
spec:
  group: metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: {namespace: kube-system, name: metrics-server, port: %d}
`

// runMetricsServer is metrics-server's own main function, which its module does not export.
func runMetricsServer() {
	os.Exit(cli.Run(metricsserver.NewMetricsServerCommand(signals.SetupSignalHandler())))
}

// writeFrontProxy writes the certificates of the aggregation layer, and returns the API server's arguments for it.
func writeFrontProxy(dir string) ([]string, error) {
	ca, cert, key := filepath.Join(dir, "front-proxy-ca.crt"), filepath.Join(dir, "front-proxy.crt"), filepath.Join(dir, "front-proxy.key")
	client := &x509.Certificate{
		Subject: pkix.Name{CommonName: frontProxyName}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if err := writeWithNewCA("front-proxy-ca", client, ca, cert, key); err != nil {
		return nil, fmt.Errorf("certificates of the front proxy: %w", err)
	}
	return []string{
		"--proxy-client-cert-file", cert, "--proxy-client-key-file", key,
		"--requestheader-client-ca-file", ca, "--requestheader-allowed-names", frontProxyName,
		"--requestheader-username-headers", "X-Remote-User", "--requestheader-group-headers", "X-Remote-Group",
		"--requestheader-extra-headers-prefix", "X-Remote-Extra-",
	}, nil
}

// startMetricsServer returns when the API server serves metrics.k8s.io.
func startMetricsServer(ctx context.Context, components *processes, f *files, client *http.Client, server string, port int) error {
	// metrics-server reads the front proxy's CA from this ConfigMap when it starts.
	authentication := server + "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
	if err := components.waitReady(ctx, "kube-apiserver", client, authentication, f.adminToken); err != nil {
		return err
	}
	err := components.start("metrics-server", []string{
		"--kubeconfig", f.adminKubeconfig,
		"--authentication-kubeconfig", f.adminKubeconfig, "--authorization-kubeconfig", f.adminKubeconfig,
		"--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(port),
		"--tls-cert-file", f.serverCert, "--tls-private-key-file", f.serverKey,
		"--node-selector", scrapedLabel, "--kubelet-preferred-address-types", "InternalDNS",
		"--kubelet-use-node-status-port", "--kubelet-insecure-tls",
		// The shortest resolution that metrics-server accepts.
		"--metric-resolution", "10s", "--kubelet-request-timeout", "5s",
	})
	if err != nil {
		return err
	}
	// The API server would back off from an APIService that does not answer yet.
	const group = "/apis/metrics.k8s.io/v1beta1"
	if err := components.waitReady(ctx, "metrics-server", client, fmt.Sprintf("https://127.0.0.1:%d%s", port, group), f.adminToken); err != nil {
		return err
	}
	if err := create(client, server+"/api/v1/namespaces/kube-system/services", f.adminToken, []byte(metricsService)); err != nil {
		return err
	}
	if err := create(client, server+"/apis/apiregistration.k8s.io/v1/apiservices", f.adminToken, fmt.Appendf(nil, metricsAPIService, port)); err != nil {
		return err
	}
	return components.waitReady(ctx, "metrics-server", client, server+group, f.adminToken)
}
