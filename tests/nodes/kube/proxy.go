package kube

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"time"
)

// Proxy reaches the API server through one `kubectl proxy`. A kubectl for each call costs too much CPU for frequent calls.
type Proxy struct {
	process *exec.Cmd
	url     string
	client  http.Client
}

// StartProxy listens on a free port of the loopback address.
func StartProxy() (*Proxy, error) {
	p := &Proxy{
		process: exec.Command("kubectl", "proxy", "--address", "127.0.0.1", "--port", "0"),
		client:  http.Client{Timeout: 30 * time.Second},
	}
	lines, err := p.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.process.Start(); err != nil {
		return nil, err
	}
	var address string
	if _, err := fmt.Fscanf(bufio.NewReader(lines), "Starting to serve on %s", &address); err != nil {
		p.Stop()
		return nil, fmt.Errorf("kubectl proxy names no address: %w", err)
	}
	p.url = "http://" + address
	return p, nil
}

// Stop ends kubectl.
func (p *Proxy) Stop() {
	p.process.Process.Kill()
	p.process.Wait()
}

// Get reads the JSON at a path of the API server.
func (p *Proxy) Get(path string, result any) error {
	response, err := p.client.Get(p.url + path)
	if err != nil {
		return err
	}
	return decode(response, result)
}

// Call sends JSON to a path of package control in a pod, and reads the answer.
func (p *Proxy) Call(namespace, pod, path string, argument, result any) error {
	body, err := json.Marshal(argument)
	if err != nil {
		return err
	}
	response, err := p.client.Post(p.url+controlPath(namespace, pod, path), "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	return decode(response, result)
}

func decode(response *http.Response, result any) error {
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", response.Request.URL.Path, response.Status, body)
	}
	return json.Unmarshal(body, result)
}
