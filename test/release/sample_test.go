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

// waitVariable makes the test program run waitForSample instead of the tests, so that they need no kubectl.
const waitVariable = "WHERRY_TEST_WAIT"

// waitForSample watches the sample of the ReplicaSet example, in the embedded cluster of KUBECONFIG, until its pods are ready.
func waitForSample() error {
	config, err := os.ReadFile(os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	field := func(name string) string {
		_, rest, _ := bytes.Cut(config, []byte("  "+name+": "))
		value, _, _ := bytes.Cut(rest, []byte("\n"))
		return string(value)
	}
	ca, err := base64.StdEncoding.DecodeString(field("certificate-authority-data"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	req, err := http.NewRequest(http.MethodGet, field("server")+"/apis/apps/v1/namespaces/default/replicasets?watch=true", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+field("token"))
	client := http.Client{Timeout: 3 * time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	var event struct {
		Object struct{ Status struct{ ReadyReplicas int } }
	}
	for events := json.NewDecoder(resp.Body); event.Object.Status.ReadyReplicas != 3; {
		if err := events.Decode(&event); err != nil {
			return fmt.Errorf("watch the sample (%s, last %+v): %w", resp.Status, event, err)
		}
	}
	return nil
}
