// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local_test

import (
	"context"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/local"
)

// The configuration is the same as for the cluster; only the address is replaced. Usually a manager starts it.
func ExampleWebhooks() {
	certificate, err := webhook.NewSelfSigned()
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	c := interceptor.NewClient(fake.NewClientBuilder().Build(), interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			fmt.Println(*o.(*admissionregistrationv1.ValidatingWebhookConfiguration).Webhooks[0].ClientConfig.URL)
			stop() // end of this example
			return nil
		},
	})
	w := &local.Webhooks{
		Client: c, Address: "127.0.0.1:9443", CABundle: certificate.CABundle,
		Server: webhook.NewServer(webhook.Options{Port: -1}), // usually mgr.GetWebhookServer()
		Configurations: []client.Object{&admissionregistrationv1.ValidatingWebhookConfiguration{
			Name: "greeter",
			Webhooks: []admissionregistrationv1.ValidatingWebhook{{
				Name: "configmaps.greeter.example.com",
				ClientConfig: admissionregistrationv1.WebhookClientConfig{
					Service: &admissionregistrationv1.ServiceReference{Namespace: "greeter", Name: "webhooks", Path: new("/validate--v1-configmap")},
				},
			}},
		}},
	}
	fmt.Println(w.Start(ctx))
	// Output:
	// https://127.0.0.1:9443/validate--v1-configmap
	// <nil>
}

// The CustomResourceDefinition already exists. The process converts its objects while the manager runs.
func ExampleConversions() {
	certificate, err := webhook.NewSelfSigned()
	if err != nil {
		fmt.Println(err)
		return
	}
	definition := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]any{"name": "widgets.example.com"},
	}}
	c := fake.NewClientBuilder().WithObjects(definition).Build()
	ctx, stop := context.WithCancel(context.Background())
	w := &local.Conversions{
		Client: c, Address: "127.0.0.1:9443", CABundle: certificate.CABundle,
		Server:      webhook.NewServer(webhook.Options{Port: -1}), // usually mgr.GetWebhookServer()
		Definitions: []string{"widgets.example.com"},
	}
	ended := make(chan error)
	go func() { ended <- w.Start(ctx) }() // usually mgr.Add(w)
	show := func() {
		err := c.Get(ctx, client.ObjectKeyFromObject(definition), definition)
		strategy, _, _ := unstructured.NestedString(definition.Object, "spec", "conversion", "strategy")
		url, _, _ := unstructured.NestedString(definition.Object, "spec", "conversion", "webhook", "clientConfig", "url")
		fmt.Println(strategy, url, err)
	}
	w.WaitForConversions(ctx)
	show()
	stop()
	fmt.Println(<-ended)
	ctx = context.Background()
	show()
	// Output:
	// Webhook https://127.0.0.1:9443/convert <nil>
	// <nil>
	// None  <nil>
}
