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

// Options specify where the certificate is stored and which objects must trust it.
type Options struct {
	// Namespace is the namespace of the Secret and the Service. It defaults to the pod's namespace.
	Namespace string

	// Secret is the name of the Secret that stores the certificate. The Secret is created if it does
	// not exist, and rejected if it holds someone else's certificate. To force a renewal, delete the
	// Secret.
	//
	// To migrate from cert-manager, remove its inject-ca-from annotations from your manifests and
	// specify a new Secret here.
	Secret string

	// Service is the name of the Service through which the API server calls the webhooks.
	Service string

	// Hosts lists additional DNS names or IP addresses, for webhooks that are called by URL.
	Hosts []string

	// These fields name the objects to inject the CA into. Within each object, only the webhooks that
	// call Service or one of Hosts are updated. If an object does not exist yet, the CA is injected
	// once it is created.
	MutatingWebhookConfigurations, ValidatingWebhookConfigurations, CustomResourceDefinitions []string

	// Lifetime is how long a certificate and its CA are valid. Both are renewed after two thirds of
	// that time. It defaults to a year and must be at least 30 seconds, a minimum intended for tests.
	Lifetime time.Duration
}

const minLifetime = 30 * time.Second

// complete applies the defaults and validates the result.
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
		namespace, err := readNamespace("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
		if err != nil {
			return err
		}
		o.Namespace = namespace
	}

	for _, name := range slices.Concat([]string{o.Namespace, o.Secret}, o.hosts(),
		o.MutatingWebhookConfigurations, o.ValidatingWebhookConfigurations, o.CustomResourceDefinitions) {
		if net.ParseIP(name) == nil && len(validation.IsDNS1123Subdomain(name)) > 0 {
			return fmt.Errorf("%q is not a valid name: use lower-case letters, digits, dots and hyphens", name)
		}
	}
	return nil
}

// readNamespace reads the pod's namespace from the given service account file.
func readNamespace(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("set Namespace when running outside a pod: %w", err)
	}
	return strings.TrimSpace(string(content)), nil
}

// hosts returns the names for which the certificate must be valid.
func (o *Options) hosts() []string {
	if o.Service == "" {
		return o.Hosts
	}
	return append([]string{o.Service + "." + o.Namespace + ".svc"}, o.Hosts...)
}

// interval returns how often the Secret and the objects that receive the CA are checked. Like the
// durations below, it shrinks with a short Lifetime, so that a renewal still finishes in time.
func (o *Options) interval() time.Duration { return min(10*time.Second, o.Lifetime/100) }

// retryInterval returns the delay before the first retry after a failure.
func (o *Options) retryInterval() time.Duration { return o.interval() / 10 }

// leadTime is how long a new CA is published before its certificate is served, so that every API
// server has time to load the CA.
func (o *Options) leadTime() time.Duration { return min(time.Minute, o.Lifetime/10) }

// overlap is how long the old CA remains trusted after a renewal, because some replicas may not
// have read the new certificate yet.
func (o *Options) overlap() time.Duration { return min(time.Hour, o.Lifetime/10) }
