// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"errors"
	"fmt"
	"regexp"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/utils/lru"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// maxSpokes limits the number of cached clients. The limit bounds memory use, since nothing else
// removes the client of a deleted Secret. Keep it above the number of Secrets in use.
const maxSpokes = 1000

// spokeClients provides the clients for spokes, the other clusters that RemoteAppReconciler
// manages. It caches one client per kubeconfig Secret, because each new client has to run API
// discovery first.
type spokeClients struct {
	scheme *runtime.Scheme

	mu       sync.Mutex
	bySecret *lru.Cache // from client.ObjectKey to spokeClient
}

// spokeClient pairs a client with the kubeconfig that it was created from.
type spokeClient struct {
	client     client.Client
	kubeconfig string
}

func newSpokeClients(scheme *runtime.Scheme) *spokeClients {
	return &spokeClients{scheme: scheme, bySecret: lru.New(maxSpokes)}
}

// clientFor returns a client for the kubeconfig in a Secret. It returns the same client until that
// kubeconfig changes, and sends no request.
func (s *spokeClients) clientFor(secret *corev1.Secret) (client.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	key := client.ObjectKeyFromObject(secret)
	kubeconfig := secret.Data["kubeconfig"]
	entry, _ := s.bySecret.Get(key)
	if known, ok := entry.(spokeClient); ok && known.kubeconfig == string(kubeconfig) {
		return known.client, nil
	}

	c, err := s.newClient(kubeconfig)
	if err != nil {
		return nil, keep.Stalled("InvalidKubeconfig", "Secret %s: %w", secret.Name, err)
	}
	s.bySecret.Add(key, spokeClient{client: c, kubeconfig: string(kubeconfig)})
	return c, nil
}

// newClient creates a client from a kubeconfig, which is untrusted because a tenant may have
// written it. Errors end up in the RemoteApp's status, so they must not quote the kubeconfig, which
// contains credentials.
func (s *spokeClients) newClient(kubeconfig []byte) (client.Client, error) {
	parsed, err := clientcmd.Load(kubeconfig)
	if err != nil {
		return nil, redact(err, "cannot be parsed, or has a name twice")
	}
	if parsed.CurrentContext == "" {
		return nil, errors.New(`the key "kubeconfig" must have a kubeconfig with a current-context`)
	}

	// Check this before calling ClientConfig, which reads any files that the kubeconfig names.
	if err := checkSelfContained(parsed); err != nil {
		return nil, err
	}

	noOverrides := &clientcmd.ConfigOverrides{}
	config, err := clientcmd.NewDefaultClientConfig(*parsed, noOverrides).ClientConfig()
	if err != nil {
		return nil, redact(err, "has an invalid context, cluster or user")
	}
	config.QPS = -1 // turns off client-go's default limit of 5 requests a second

	c, err := client.New(config, client.Options{Scheme: s.scheme})
	if err != nil {
		return nil, redact(err, "has an invalid address, certificate or key")
	}
	return c, nil
}

// yamlLine matches the part of a YAML error that has the line number.
var yamlLine = regexp.MustCompile(`yaml: line \d+`)

// redact replaces a client-go error, which can quote credentials, with one that only names the
// problem. At most a line number is kept from the original.
func redact(err error, problem string) error {
	if line := yamlLine.FindString(err.Error()); line != "" {
		problem = "cannot be parsed (" + line + ")"
	}
	return fmt.Errorf("the kubeconfig %s: try it with kubectl to see the details", problem)
}

// checkSelfContained rejects a kubeconfig that would run a command in the operator's pod, or read
// one of its files, such as the operator's own token.
func checkSelfContained(kubeconfig *clientcmdapi.Config) error {
	for _, user := range kubeconfig.AuthInfos {
		if user.Exec != nil || user.AuthProvider != nil {
			return errors.New("exec and auth-provider are not allowed: " +
				"use a token or a client certificate")
		}
	}

	for _, path := range clientcmd.GetConfigFileReferences(kubeconfig) {
		if *path != "" {
			// Don't quote the path, which may be a private key pasted into the wrong field.
			return errors.New("files are not allowed: use token, client-key-data, " +
				"client-certificate-data and certificate-authority-data")
		}
	}
	return nil
}
