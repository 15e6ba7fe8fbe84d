package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

type options struct {
	dir             string
	controllers     []string
	controllerQPS   int
	controllerBurst int
	scheduler       bool
	kwok            bool
	metricsServer   bool
	apiServerArgs   []string
}

func defaultOptions() *options {
	return &options{
		controllers: []string{
			"endpointslice-controller", "endpointslice-mirroring-controller", "deployment-controller",
			"replicaset-controller", "namespace-controller", "serviceaccount-controller",
			"garbage-collector-controller", "node-lifecycle-controller", "root-ca-certificate-publisher-controller",
		},
		controllerQPS:   500,
		controllerBurst: 1000,
		scheduler:       true,
		kwok:            true,
	}
}

// ready is the JSON line that gives a test the server address and file paths.
type ready struct {
	Kubeconfig string `json:"kubeconfig"`
	Server     string `json:"server"`
	AuditLog   string `json:"auditLog"`
	Dir        string `json:"dir"`
}

const readyWithin = 2 * time.Minute

// up runs until the context is done, standard input closes or a component exits.
func up(ctx context.Context, o *options) error {
	// A child's parent-death signal follows the thread that started it.
	runtime.LockOSThread()
	if o.dir == "" {
		dir, err := os.MkdirTemp("", "zonewise-controlplane-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		o.dir = dir
	} else if err := os.MkdirAll(o.dir, 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	commands := make(chan string, 8)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			if command, ok := strings.CutPrefix(lines.Text(), "restart "); ok {
				commands <- command
			}
		}
		cancel()
	}()

	ports, err := freePorts(5)
	if err != nil {
		return err
	}
	etcd := fmt.Sprintf("http://127.0.0.1:%d", ports[0])
	server := fmt.Sprintf("https://127.0.0.1:%d", ports[2])
	files, err := writeFiles(o.dir, server)
	if err != nil {
		return err
	}

	if o.metricsServer {
		aggregation, err := writeFrontProxy(o.dir)
		if err != nil {
			return err
		}
		o.apiServerArgs = append(aggregation, o.apiServerArgs...)
	}

	components := &processes{dir: o.dir, ended: make(chan error, 8)}
	defer components.stop()
	if err := components.start("etcd", etcdArgs(o.dir, etcd, ports[1])); err != nil {
		return err
	}
	if err := components.waitReady(ctx, "etcd", http.DefaultClient, etcd+"/health", ""); err != nil {
		return err
	}
	if err := components.start("kube-apiserver", append(apiServerArgs(files, etcd, ports[2]), o.apiServerArgs...)); err != nil {
		return err
	}
	// Verification is unnecessary: this program issued the certificate and chose the port.
	insecure := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	if err := components.waitReady(ctx, "kube-apiserver", insecure, server+"/readyz", files.adminToken); err != nil {
		return err
	}
	if err := definePortForwards(insecure, server, files.adminToken); err != nil {
		return err
	}
	if err := components.waitReady(ctx, "kube-apiserver", insecure, server+portForwardsPath, files.adminToken); err != nil {
		return err
	}
	if o.metricsServer {
		if err := startMetricsServer(ctx, components, files, insecure, server, ports[4]); err != nil {
			return err
		}
	}
	if err := startControllers(components, o, files, ports[3]); err != nil {
		return err
	}
	line, err := json.Marshal(ready{Kubeconfig: files.adminKubeconfig, Server: server, AuditLog: files.auditLog, Dir: o.dir})
	if err != nil {
		return err
	}
	fmt.Println(string(line))
	return components.supervise(ctx, commands)
}

func startControllers(components *processes, o *options, files *files, kubeletPort int) error {
	if err := components.start("kube-controller-manager", controllerManagerArgs(o, files)); err != nil {
		return err
	}
	if o.scheduler {
		if err := components.start("kube-scheduler", schedulerArgs(files)); err != nil {
			return err
		}
	}
	if !o.kwok {
		return nil
	}
	return components.start("kwok", []string{files.adminKubeconfig, fmt.Sprint(kubeletPort)})
}

// create posts an object in YAML to the URL of its collection.
func create(client *http.Client, url, token string, object []byte) error {
	request, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(object))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/yaml")
	response, err := (&http.Client{Transport: client.Transport, Timeout: readyWithin}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	// A directory that is used again already has the object.
	if response.StatusCode != http.StatusCreated && response.StatusCode != http.StatusConflict {
		return fmt.Errorf("post to %s: %s", url, response.Status)
	}
	return nil
}

func etcdArgs(dir, client string, peerPort int) []string {
	peer := fmt.Sprintf("http://127.0.0.1:%d", peerPort)
	return []string{
		"--data-dir", filepath.Join(dir, "etcd"),
		"--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer,
		"--unsafe-no-fsync", "--log-level", "warn",
	}
}

func apiServerArgs(f *files, etcd string, port int) []string {
	return []string{
		"--etcd-servers", etcd,
		"--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(port),
		"--cert-dir", f.dir, "--tls-cert-file", f.serverCert, "--tls-private-key-file", f.serverKey,
		"--authorization-mode", "RBAC", "--token-auth-file", f.tokens,
		"--disable-admission-plugins", "ServiceAccount",
		"--service-cluster-ip-range", "10.96.0.0/16,fd00:96::/108",
		"--service-account-issuer", "https://kubernetes.default.svc",
		"--service-account-key-file", f.serviceAccountKey, "--service-account-signing-key-file", f.serviceAccountKey,
		"--audit-log-path", f.auditLog, "--audit-policy-file", f.auditPolicy, "--audit-log-maxsize", "2000",
	}
}

func controllerManagerArgs(o *options, f *files) []string {
	return []string{
		"--kubeconfig", f.controllerManagerKubeconfig,
		"--leader-elect=false", "--secure-port", "0",
		"--use-service-account-credentials",
		"--root-ca-file", f.ca,
		"--controllers", strings.Join(o.controllers, ","),
		"--kube-api-qps", fmt.Sprint(o.controllerQPS), "--kube-api-burst", fmt.Sprint(o.controllerBurst),
	}
}

func schedulerArgs(f *files) []string {
	return []string{
		"--kubeconfig", f.schedulerKubeconfig, "--leader-elect=false", "--secure-port", "0",
		"--kube-api-qps", "500", "--kube-api-burst", "1000",
	}
}

// processes tracks the running components. Each is this program under another name, with its own log file.
type processes struct {
	dir     string
	running []*exec.Cmd
	ended   chan error
	gone    sync.WaitGroup
}

func (p *processes) start(name string, args []string) error {
	program, err := programOf(name)
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(p.dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(program, append([]string{name}, args...)...)
	cmd.Stdout, cmd.Stderr = log, log
	dieWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	p.running = append(p.running, cmd)
	p.gone.Add(1)
	go func() {
		defer p.gone.Done()
		err := cmd.Wait()
		p.ended <- fmt.Errorf("%s ended by itself (%v); the end of its log:\n%s", name, err, tail(log.Name()))
	}()
	return nil
}

// supervise restarts components on command, until the context is done or a component exits by itself.
func (p *processes) supervise(ctx context.Context, commands <-chan string) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-p.ended:
			return err
		case command := <-commands:
			if err := p.restart(command); err != nil {
				return fmt.Errorf("restart %s: %w", command, err)
			}
		}
	}
}

// restart takes "COMPONENT SIGNAL SECONDS". It signals the component, and starts it again that long after it exits.
func (p *processes) restart(command string) error {
	var name string
	var signal, seconds int
	if _, err := fmt.Sscan(command, &name, &signal, &seconds); err != nil {
		return fmt.Errorf("expected a component, a signal number and seconds: %w", err)
	}
	for _, cmd := range p.running {
		// Signal fails for the earlier processes of a restarted component.
		if cmd.Args[1] == name && cmd.Process.Signal(syscall.Signal(signal)) == nil {
			<-p.ended
			time.Sleep(time.Duration(seconds) * time.Second)
			return p.start(name, cmd.Args[2:])
		}
	}
	return errors.New("no such component is running")
}

// stop terminates the components in reverse start order, so that none loses its server. It waits for them to exit, so
// that their directory can be removed.
func (p *processes) stop() {
	for i := len(p.running) - 1; i >= 0; i-- {
		_ = p.running[i].Process.Signal(syscall.SIGKILL)
	}
	p.gone.Wait()
}

func (p *processes) waitReady(ctx context.Context, name string, client *http.Client, url, token string) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		if token != "" {
			request.Header.Set("Authorization", "Bearer "+token)
		}
		if response, err := client.Do(request); err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case err := <-p.ended:
			return err
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("%s was not ready within %s; the end of its log:\n%s", name, readyWithin, tail(filepath.Join(p.dir, name+".log")))
			}
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// programOf returns the program that runs a component. ZONEWISE_KUBERNETES names a build of ./versioned. etcd and KWOK
// are the same for all versions of Kubernetes.
func programOf(component string) (string, error) {
	if versioned := os.Getenv("ZONEWISE_KUBERNETES"); versioned != "" && strings.HasPrefix(component, "kube-") {
		return versioned, nil
	}
	return os.Executable()
}

func tail(path string) string {
	const maxBytes = 2000
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-maxBytes):])
}

func freePorts(n int) ([]int, error) {
	ports := make([]int, 0, n)
	for range n {
		socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
		if err != nil {
			return nil, err
		}
		// The socket stays bound without listening, so that other processes do not get the port. Only Linux lets a
		// component listen on it meanwhile.
		if runtime.GOOS != "linux" {
			defer syscall.Close(socket)
		}
		reuseErr := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
		bindErr := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
		address, err := syscall.Getsockname(socket)
		if err := errors.Join(reuseErr, bindErr, err); err != nil {
			return nil, err
		}
		ports = append(ports, address.(*syscall.SockaddrInet4).Port)
	}
	return ports, nil
}
