// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/manifest"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// WebhookInstallOptions contains the webhook configurations to install, and the address at which this process serves the webhooks.
// Environment.Start prepares and installs them. Pass LocalServingHost, LocalServingPort and LocalServingCertDir to the webhook
// server of the manager under test.
type WebhookInstallOptions struct {
	// Paths are files with webhook configurations, or folders with such files (.yaml, .yml, .json). Other objects in the files are
	// ignored, and so are subfolders and patches for kustomize. A path without configurations is logged.
	Paths []string

	// MutatingWebhooks and ValidatingWebhooks are configurations to install in addition to those in Paths. PrepWithoutInstalling
	// replaces them with copies and adds those in Paths.
	MutatingWebhooks   []*admissionregistrationv1.MutatingWebhookConfiguration
	ValidatingWebhooks []*admissionregistrationv1.ValidatingWebhookConfiguration

	// IgnoreSchemeConvertible makes the API server call this process for the conversion of all CRDs, not only of those with
	// convertible Go types. Use it for unstructured objects.
	IgnoreSchemeConvertible bool

	// IgnoreErrorIfPathMissing ignores missing paths. Otherwise they are an error.
	IgnoreErrorIfPathMissing bool

	// LocalServingHost is the address of the webhook server. The default is 127.0.0.1.
	LocalServingHost string

	// LocalServingPort is the port of the webhook server. If it is zero, it is set to a free port.
	LocalServingPort int

	// LocalServingCertDir is the folder with the webhook server's tls.crt and tls.key. If a certificate must be created and
	// the folder is not named, does not exist or already has one, it is set to a temporary folder, which Cleanup removes.
	LocalServingCertDir string

	// LocalServingCAData contains the certificates with which the API server verifies the webhook server, in PEM format. If you set
	// it and LocalServingCertDir, your certificate is used. Otherwise, one is created.
	LocalServingCAData []byte

	// LocalServingHostExternalName is the host at which the API server reaches the webhooks. The default is LocalServingHost.
	LocalServingHostExternalName string

	// MaxTime is the time limit for the installation. The default is 10 s.
	MaxTime time.Duration

	// PollInterval is the time between two checks. The default is 100 ms.
	PollInterval time.Duration

	madeCert bool   // whether the certificate was created here
	madeDir  string // LocalServingCertDir, if it was created here
}

// PrepWithoutInstalling creates the certificate, chooses the port, reads Paths, and changes all configurations to call this
// process. If it is called again, the certificate and the port stay the same until Cleanup.
func (o *WebhookInstallOptions) PrepWithoutInstalling() error {
	if err := o.certify(); err != nil {
		return fmt.Errorf("webhook certificate: %w", err)
	}
	if err := o.read(); err != nil {
		return err
	}
	return o.ModifyWebhookDefinitions()
}

// ModifyWebhookDefinitions changes the configurations to call this process. A webhook with a Service gets a URL with the same path,
// and LocalServingCAData. A webhook with a URL is not changed, except that it gets LocalServingCAData if it has no caBundle.
func (o *WebhookInstallOptions) ModifyWebhookDefinitions() error {
	address, err := o.address()
	if err != nil {
		return err
	}
	base := "https://" + address
	o.MutatingWebhooks = slices.Clone(o.MutatingWebhooks)
	for i, c := range o.MutatingWebhooks {
		c = c.DeepCopy()
		for j := range c.Webhooks {
			o.localise(&c.Webhooks[j].ClientConfig, base)
		}
		o.MutatingWebhooks[i] = c
	}
	o.ValidatingWebhooks = slices.Clone(o.ValidatingWebhooks)
	for i, c := range o.ValidatingWebhooks {
		c = c.DeepCopy()
		for j := range c.Webhooks {
			o.localise(&c.Webhooks[j].ClientConfig, base)
		}
		o.ValidatingWebhooks[i] = c
	}
	return nil
}

// localise changes a webhook to call this process.
func (o *WebhookInstallOptions) localise(c *admissionregistrationv1.WebhookClientConfig, base string) {
	if c.Service != nil {
		path := "/"
		if c.Service.Path != nil {
			path += strings.TrimLeft(*c.Service.Path, "/")
		}
		url := base + path
		c.Service, c.URL, c.CABundle = nil, &url, o.LocalServingCAData
	}
	if len(c.CABundle) == 0 || c.URL != nil && strings.HasPrefix(*c.URL, base+"/") {
		c.CABundle = o.LocalServingCAData
	}
}

// address returns host:port of the webhooks for the API server. It chooses a host and a port if there are none.
func (o *WebhookInstallOptions) address() (string, error) {
	if o.LocalServingHost == "" {
		o.LocalServingHost = loopback
	}
	if o.LocalServingPort == 0 {
		port, err := freePort(o.LocalServingHost)
		if err != nil {
			return "", fmt.Errorf("where to serve webhooks: %w", err)
		}
		o.LocalServingPort = port
	}
	host := o.LocalServingHostExternalName
	if host == "" {
		host = o.LocalServingHost
	}
	return net.JoinHostPort(host, strconv.Itoa(o.LocalServingPort)), nil
}

// The default file names of a webhook server.
const (
	webhookCert = "tls.crt"
	webhookKey  = "tls.key"
)

// certify creates the certificate, unless there is one.
func (o *WebhookInstallOptions) certify() error {
	if o.madeCert || len(o.LocalServingCAData) > 0 && o.LocalServingCertDir != "" {
		return nil
	}
	ca, err := newAuthority()
	if err != nil {
		return err
	}
	cert, key, err := ca.serving("localhost", loopback, o.LocalServingHost, o.LocalServingHostExternalName)
	if err != nil {
		return err
	}
	if !takesCertificate(o.LocalServingCertDir) {
		dir, err := os.MkdirTemp("", "envtest-webhook-")
		if err != nil {
			return err
		}
		o.LocalServingCertDir, o.madeDir = dir, dir
	}
	for name, content := range map[string][]byte{webhookCert: cert, webhookKey: key} {
		if err := os.WriteFile(filepath.Join(o.LocalServingCertDir, name), content, 0o600); err != nil {
			return errors.Join(err, o.Cleanup())
		}
	}
	o.LocalServingCAData, o.madeCert = ca.bundle(), true
	return nil
}

// takesCertificate reports whether dir exists, and has no certificate or key that a new one would replace.
func takesCertificate(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == webhookCert || e.Name() == webhookKey })
}

// read adds the configurations in Paths. They replace others with the same name, unless they call nothing: such a one is a patch
// for kustomize.
func (o *WebhookInstallOptions) read() error {
	calls := func(c admissionregistrationv1.WebhookClientConfig) bool { return c.URL != nil || c.Service != nil }
	return readManifests("webhook", admissionregistrationv1.SchemeGroupVersion, o.Paths, !o.IgnoreErrorIfPathMissing, func(d manifest.Document) (bool, error) {
		switch d.Kind {
		case "MutatingWebhookConfiguration":
			c := &admissionregistrationv1.MutatingWebhookConfiguration{}
			if err := d.Into(c); err != nil {
				return false, err
			}
			complete := slices.ContainsFunc(c.Webhooks, func(w admissionregistrationv1.MutatingWebhook) bool { return calls(w.ClientConfig) })
			return put(&o.MutatingWebhooks, c, complete), nil
		case "ValidatingWebhookConfiguration":
			c := &admissionregistrationv1.ValidatingWebhookConfiguration{}
			if err := d.Into(c); err != nil {
				return false, err
			}
			complete := slices.ContainsFunc(c.Webhooks, func(w admissionregistrationv1.ValidatingWebhook) bool { return calls(w.ClientConfig) })
			return put(&o.ValidatingWebhooks, c, complete), nil
		}
		return false, nil
	})
}

// put sets list to a copy with obj, and reports whether it did. If obj's name is taken, it does so only with replace.
func put[T client.Object](list *[]T, obj T, replace bool) bool {
	i := slices.IndexFunc(*list, func(o T) bool { return o.GetName() == obj.GetName() })
	if i < 0 {
		*list = append(slices.Clip(*list), obj)
	} else if replace {
		*list = slices.Replace(slices.Clone(*list), i, i+1, obj)
	}
	return i < 0 || replace
}

// Install prepares the configurations if necessary, creates or updates them, and waits until the server has them.
func (o *WebhookInstallOptions) Install(config *rest.Config) error {
	if len(o.LocalServingCAData) == 0 {
		if err := o.PrepWithoutInstalling(); err != nil {
			return err
		}
	}
	if len(o.MutatingWebhooks)+len(o.ValidatingWebhooks) == 0 {
		return nil
	}
	c, err := ownClient(config)
	if err != nil {
		return err
	}
	for _, w := range o.MutatingWebhooks {
		if err := createOrReplace(c, w, &admissionregistrationv1.MutatingWebhookConfiguration{}); err != nil {
			return fmt.Errorf("install mutating webhooks %s: %w", w.Name, err)
		}
	}
	for _, w := range o.ValidatingWebhooks {
		if err := createOrReplace(c, w, &admissionregistrationv1.ValidatingWebhookConfiguration{}); err != nil {
			return fmt.Errorf("install validating webhooks %s: %w", w.Name, err)
		}
	}
	return WaitForWebhooks(config, o.MutatingWebhooks, o.ValidatingWebhooks, *o)
}

// uninstall deletes the configurations. It ignores those that do not exist.
func (o *WebhookInstallOptions) uninstall(config *rest.Config) error {
	c, err := ownClient(config)
	if err != nil {
		return err
	}
	ctx, cancel := deadline.WithGrace(context.Background(), requestTimeout)
	defer cancel()
	for _, w := range o.installed() {
		if err := client.IgnoreNotFound(c.Delete(ctx, w)); err != nil {
			return fmt.Errorf("delete webhooks %s: %w", w.GetName(), err)
		}
	}
	return nil
}

// installed returns empty objects with the names of all configurations.
func (o *WebhookInstallOptions) installed() []client.Object {
	return emptyWebhooks(o.MutatingWebhooks, o.ValidatingWebhooks)
}

func emptyWebhooks(mutating []*admissionregistrationv1.MutatingWebhookConfiguration, validating []*admissionregistrationv1.ValidatingWebhookConfiguration) []client.Object {
	var out []client.Object
	for _, w := range mutating {
		c := &admissionregistrationv1.MutatingWebhookConfiguration{}
		c.Name = w.Name
		out = append(out, c)
	}
	for _, w := range validating {
		c := &admissionregistrationv1.ValidatingWebhookConfiguration{}
		c.Name = w.Name
		out = append(out, c)
	}
	return out
}

// WaitForWebhooks waits until the server has all these configurations. To wait until the webhooks are served, use
// WebhookInstallOptions.WaitUntilServed.
func WaitForWebhooks(config *rest.Config, mutatingWebhooks []*admissionregistrationv1.MutatingWebhookConfiguration, validatingWebhooks []*admissionregistrationv1.ValidatingWebhookConfiguration, options WebhookInstallOptions) error {
	c, err := ownClient(config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), orDefault(options.MaxTime, defaultMaxTime))
	defer cancel()
	for _, w := range emptyWebhooks(mutatingWebhooks, validatingWebhooks) {
		get := func(ctx context.Context) error { return c.Get(ctx, client.ObjectKeyFromObject(w), w) }
		if err := pollServer(ctx, orDefault(options.PollInterval, defaultPollInterval), get); err != nil {
			return fmt.Errorf("webhooks %s are not installed: %w", w.GetName(), err)
		}
	}
	return nil
}

// Cleanup removes the certificate and folder that PrepWithoutInstalling created. It does not remove your own files.
func (o *WebhookInstallOptions) Cleanup() error {
	var err error
	switch {
	case o.madeDir != "":
		err = os.RemoveAll(o.madeDir)
		o.LocalServingCertDir = ""
	case o.madeCert:
		err = errors.Join(os.Remove(filepath.Join(o.LocalServingCertDir, webhookCert)), os.Remove(filepath.Join(o.LocalServingCertDir, webhookKey)))
	}
	if o.madeCert {
		o.LocalServingCAData = nil
	}
	o.madeDir, o.madeCert = "", false
	return err
}
