// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Options say where the certificate is kept, and who must trust it.
type Options struct {
	// Namespace is that of Secret and Service. Default: the pod's.
	Namespace string

	// Secret is the name of the Secret with the certificate. It is created if it does not exist. One that holds someone
	// else's certificate is refused. Deleting it renews the certificate.
	//
	// To move from cert-manager to this package, remove cert-manager's inject-ca-from annotations
	// from your manifests, and name a new Secret here.
	Secret string

	// Service is the name of the Service through which the API server calls the webhooks.
	Service string

	// Hosts are further DNS names or IP addresses, for webhooks that are called by URL.
	Hosts []string

	// These name the objects that get the CA, in each webhook that calls Service or one of Hosts. An object that does not
	// exist gets it when it appears.
	MutatingWebhookConfigurations, ValidatingWebhookConfigurations, CustomResourceDefinitions []string

	// Lifetime is how long a certificate and its CA are valid. Both are renewed after two thirds of it. Default: a year.
	// The minimum, meant for tests, is 30 seconds.
	Lifetime time.Duration
}

const minLifetime = 30 * time.Second

// complete sets the defaults and checks the result.
func (o *Options) complete() error {
	o.Lifetime = cmp.Or(o.Lifetime, 365*24*time.Hour)
	switch {
	case o.Lifetime < minLifetime:
		return fmt.Errorf("a Lifetime of %s is too short to renew the certificate: use at least %s", o.Lifetime, minLifetime)
	case o.Secret == "":
		return errors.New("set Secret to the name of the Secret that will hold the certificate")
	case o.Service == "" && len(o.Hosts) == 0:
		return errors.New("set Service or Hosts to the name under which the API server calls the webhooks")
	case o.Namespace == "":
		own, err := readNamespace("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
		if err != nil {
			return err
		}
		o.Namespace = own
	}
	for _, name := range slices.Concat([]string{o.Namespace, o.Secret}, o.hosts(),
		o.MutatingWebhookConfigurations, o.ValidatingWebhookConfigurations, o.CustomResourceDefinitions) {
		if net.ParseIP(name) == nil && len(validation.IsDNS1123Subdomain(name)) > 0 {
			return fmt.Errorf("%q is not a valid name: use lower-case letters, digits, dots and hyphens", name)
		}
	}
	return nil
}

// readNamespace returns the pod's namespace from a file of its service account.
func readNamespace(file string) (string, error) {
	own, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("set Namespace if the program does not run in a pod: %w", err)
	}
	return strings.TrimSpace(string(own)), nil
}

// hosts returns the names for which the certificate must be valid.
func (o *Options) hosts() []string {
	if o.Service == "" {
		return o.Hosts
	}
	return append([]string{o.Service + "." + o.Namespace + ".svc"}, o.Hosts...)
}

// interval is the time between two looks at the Secret and the named objects.
func (o *Options) interval() time.Duration { return min(10*time.Second, o.Lifetime/100) }

// retryInterval is the time before the first retry after a failure.
func (o *Options) retryInterval() time.Duration { return o.interval() / 10 }

// leadTime is how long a CA is published before its certificate is served, so that every API server knows it.
func (o *Options) leadTime() time.Duration { return min(time.Minute, o.Lifetime/10) }

// overlap is how long an old CA stays trusted, for replicas that have not read the new certificate.
func (o *Options) overlap() time.Duration { return min(time.Hour, o.Lifetime/10) }
