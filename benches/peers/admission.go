package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
)

const (
	webhookLabel    = "webhook"
	callsPerWebhook = 400
)

// runAdmission measures webhooks with the API server's own histogram. Each line of the output has the number of hints
// that the updates lack, and then each webhook's mean in milliseconds.
func runAdmission(ctx context.Context, args []string, out io.Writer) error {
	flags := flag.NewFlagSet("admission", flag.ContinueOnError)
	kubeconfig := flags.String("kubeconfig", "", "kubeconfig `file` of an empty cluster")
	caFile := flags.String("ca", "", "PEM `file` of the webhooks' CA")
	urls := flags.String("urls", "", "`URLs` of the webhooks, with commas between them")
	if err := parse(flags, args); err != nil {
		return err
	}
	clients, err := connect(*kubeconfig)
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(*caFile)
	if err != nil {
		return err
	}
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}
	if _, err := clients.CoreV1().Namespaces().Create(ctx, shop, metav1.CreateOptions{}); err != nil {
		return err
	}
	var slices []*discoveryv1.EndpointSlice
	for number, url := range strings.Split(*urls, ",") {
		slice, err := register(ctx, clients, fmt.Sprintf("webhook-%d.example.com", number), url, ca)
		if err != nil {
			return err
		}
		slices = append(slices, slice)
	}
	for _, missing := range []int{0, 1, 10, 100} {
		means, err := timeUpdates(ctx, clients, slices, missing)
		if err != nil {
			return err
		}
		fmt.Fprintln(out, missing, strings.Join(means, " "))
	}
	return nil
}

// register creates a webhook, and a slice of the same name that only this webhook sees.
func register(ctx context.Context, clients kubernetes.Interface, name, url string, ca []byte) (*discoveryv1.EndpointSlice, error) {
	configuration := &registrationv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Webhooks: []registrationv1.MutatingWebhook{{
			Name:                    name,
			ClientConfig:            registrationv1.WebhookClientConfig{URL: &url, CABundle: ca},
			ObjectSelector:          &metav1.LabelSelector{MatchLabels: map[string]string{webhookLabel: name}},
			SideEffects:             ptr.To(registrationv1.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create, registrationv1.Update},
				Rule: registrationv1.Rule{
					APIGroups: []string{discoveryv1.GroupName}, APIVersions: []string{"v1"}, Resources: []string{"endpointslices"},
				},
			}},
		}},
	}
	configurations := clients.AdmissionregistrationV1().MutatingWebhookConfigurations()
	if _, err := configurations.Create(ctx, configuration, metav1.CreateOptions{}); err != nil {
		return nil, err
	}
	// The API server learns of the webhook from a watch. If it is late, readHistogram finds no call and fails.
	time.Sleep(2 * time.Second)
	zones := []string{"zone-a", "zone-b", "zone-c"}
	slice := newSlice(100, zones, thisWrite)
	hintByCPU(slice, zones)
	slice.Name, slice.ResourceVersion, slice.Labels[webhookLabel] = name, "", name
	return clients.DiscoveryV1().EndpointSlices(namespace).Create(ctx, slice, metav1.CreateOptions{FieldManager: controllerManager})
}

// timeUpdates updates the slices in turn, so that background load affects the webhooks equally. The updates are dry
// runs, so the stored slices keep their hints.
func timeUpdates(ctx context.Context, clients kubernetes.Interface, slices []*discoveryv1.EndpointSlice, missing int) ([]string, error) {
	before, err := readHistogram(ctx, clients, slices)
	options := metav1.UpdateOptions{FieldManager: controllerManager, DryRun: []string{metav1.DryRunAll}}
	for call := 0; err == nil && call < callsPerWebhook*len(slices); call++ {
		slice := slices[call%len(slices)].DeepCopy()
		slice.Labels["revision"] = "next"
		for i := range missing {
			slice.Endpoints[i].Hints = nil
		}
		_, err = clients.DiscoveryV1().EndpointSlices(namespace).Update(ctx, slice, options)
	}
	if err != nil {
		return nil, err
	}
	after, err := readHistogram(ctx, clients, slices)
	var means []string
	for i := range after {
		mean := (after[i]["sum"] - before[i]["sum"]) / (after[i]["count"] - before[i]["count"])
		means = append(means, fmt.Sprintf("%.2f", 1000*mean))
	}
	return means, err
}

// readHistogram returns the sum and the count for each slice's webhook.
func readHistogram(ctx context.Context, clients kubernetes.Interface, slices []*discoveryv1.EndpointSlice) ([]map[string]float64, error) {
	text, err := clients.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
	if err != nil {
		return nil, err
	}
	var all []map[string]float64
	for _, slice := range slices {
		series := regexp.MustCompile(`apiserver_admission_webhook_admission_duration_seconds_(sum|count)\{name="` + slice.Name + `".* (.*)`)
		totals := map[string]float64{}
		for _, match := range series.FindAllStringSubmatch(string(text), -1) {
			value, err := strconv.ParseFloat(match[2], 64)
			if err != nil {
				return nil, err
			}
			totals[match[1]] += value
		}
		if totals["count"] == 0 {
			return nil, fmt.Errorf("the API server has not called %s", slice.Name)
		}
		all = append(all, totals)
	}
	return all, nil
}
