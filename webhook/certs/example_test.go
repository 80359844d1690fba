// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs_test

import (
	"fmt"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/certs"
)

func ExampleNewServer() {
	config := &rest.Config{Host: "https://127.0.0.1:6443"}

	server, err := certs.NewServer(config, webhook.Options{}, certs.Options{
		Namespace: "backup-system", Secret: "webhook-certificate", Service: "webhook-service",
		ValidatingWebhookConfigurations: []string{"backup-checks"},
		CustomResourceDefinitions:       []string{"backups.storage.example.com"},
	})
	if err != nil {
		panic(err)
	}
	// Pass it as manager.Options.WebhookServer, and use its check for readiness.
	fmt.Println(server.StartedChecker()(nil))
	// Output: webhook server has not been started yet
}
