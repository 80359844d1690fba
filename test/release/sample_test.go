// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"
)

// waitVariable names the environment variable that makes TestMain call waitForSample instead of
// running the tests. Scripts use the test binary in this way as a substitute for "kubectl wait".
const waitVariable = "WHERRY_TEST_WAIT"

// sampleReplicas is the size of the ReplicaSet that the example creates with --sample.
const sampleReplicas = 3

// waitForSample watches ReplicaSets in the cluster of KUBECONFIG until the sample's pods are ready.
// It uses plain HTTP, because this module does not depend on client-go.
func waitForSample() error {
	kubeconfig, err := os.ReadFile(os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	// The embedded server's kubeconfig has one cluster and one user, so each field occurs once.
	kubeconfigField := func(name string) string {
		_, rest, _ := bytes.Cut(kubeconfig, []byte("  "+name+": "))
		value, _, _ := bytes.Cut(rest, []byte("\n"))
		return string(value)
	}

	ca, err := base64.StdEncoding.DecodeString(kubeconfigField("certificate-authority-data"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)

	watchURL := kubeconfigField("server") + "/apis/apps/v1/namespaces/default/replicasets?watch=true"
	req, err := http.NewRequest(http.MethodGet, watchURL, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+kubeconfigField("token"))
	client := http.Client{
		Timeout:   3 * time.Minute,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()

	var event struct {
		Object struct{ Status struct{ ReadyReplicas int } }
	}
	events := json.NewDecoder(resp.Body)
	for event.Object.Status.ReadyReplicas != sampleReplicas {
		if err := events.Decode(&event); err != nil {
			return fmt.Errorf("watch the sample (%s, last %+v): %w", resp.Status, event, err)
		}
	}
	return nil
}
