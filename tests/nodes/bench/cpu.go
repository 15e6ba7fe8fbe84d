package main

import (
	"encoding/json"
	"log"
	"strconv"
	"strings"
	"sync"
	"time"

	"zonewise.dev/nodes/kube"
)

// sampleInterval is the resolution of metrics-server. zonewise reads one sample in a window, and the benchmark all of them.
const sampleInterval = 15 * time.Second

const podMetricsPath = "/apis/metrics.k8s.io/v1beta1/namespaces/" + namespace + "/pods"

type podMetrics struct {
	Metadata   kube.Metadata
	Timestamp  time.Time
	Window     string
	Containers []struct{ Usage struct{ CPU string } }
}

// cpuSampler collects the millicores of each pod.
type cpuSampler struct {
	lock    sync.Mutex
	samples map[string][]float64
	ticker  *time.Ticker
}

func sampleCPU(files files) *cpuSampler {
	sampler := &cpuSampler{samples: map[string][]float64{}, ticker: time.NewTicker(sampleInterval)}
	go func() {
		for range sampler.ticker.C {
			if err := sampler.sample(files); err != nil {
				log.Print(err)
			}
		}
	}()
	return sampler
}

func (s *cpuSampler) sample(files files) error {
	raw, err := kube.Run("kubectl", "get", "--raw", podMetricsPath)
	if err != nil {
		return err
	}
	files.append("raw/pod-metrics.jsonl", strings.TrimSpace(raw)+"\n")
	var pods kube.List[podMetrics]
	if err := json.Unmarshal([]byte(raw), &pods); err != nil {
		return err
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	for _, pod := range pods.Items {
		// The pods of the benchmark have one container.
		for _, container := range pod.Containers {
			used, err := millicores(container.Usage.CPU)
			if err != nil {
				return err
			}
			s.samples[pod.Metadata.Name] = append(s.samples[pod.Metadata.Name], used)
		}
	}
	return nil
}

// take returns each pod's mean since the last call.
func (s *cpuSampler) take() map[string]float64 {
	s.lock.Lock()
	defer s.lock.Unlock()
	means := map[string]float64{}
	for pod, samples := range s.samples {
		means[pod] = *mean(samples)
	}
	clear(s.samples)
	return means
}

// millicores reads a quantity as metrics-server writes it.
func millicores(quantity string) (float64, error) {
	exponents := strings.NewReplacer("n", "e-9", "u", "e-6", "m", "e-3")
	cores, err := strconv.ParseFloat(exponents.Replace(quantity), 64)
	return cores * 1000, err
}
