// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"errors"
	"fmt"
	"net/url"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/log"
)

var logger = log.Log.WithName("test-env")

// ControlPlane is an API server and its storage. The zero value is the embedded server with its data in memory. Its methods are not
// safe for concurrent use.
type ControlPlane struct {
	// APIServer contains the settings of the server. If it is nil, Start creates it.
	APIServer *APIServer
	// Etcd contains the settings of the storage. If it is nil, Start creates it. The embedded server does not use an etcd.
	Etcd *Etcd

	// KubectlPath is the program that KubeCtl and AuthenticatedUser.Kubectl run. If it is empty, the variables TEST_ASSET_KUBECTL
	// and KUBEBUILDER_ASSETS are used, and then PATH. Start sets it if it finds one.
	KubectlPath string

	assets string // the folder to search for programs
	ownURL bool   // whether APIServer.EtcdURL was set by Start

	// The user of the deprecated methods.
	legacy *AuthenticatedUser
}

// GetAPIServer returns APIServer. If it is nil, it is created.
func (p *ControlPlane) GetAPIServer() *APIServer {
	if p.APIServer == nil {
		p.APIServer = &APIServer{}
	}
	return p.APIServer
}

// etcd returns Etcd. If it is nil, it is created.
func (p *ControlPlane) etcd() *Etcd {
	if p.Etcd == nil {
		p.Etcd = &Etcd{}
	}
	return p.Etcd
}

// Start starts the storage and the server and waits until they are ready. If it fails, it stops both. It can be called again after
// Stop.
func (p *ControlPlane) Start() error {
	server, etcd := p.GetAPIServer(), p.etcd()
	server.assets, etcd.assets = p.assets, p.assets
	if err := p.checkBinaries(); err != nil {
		return err
	}
	if err := etcd.Start(); err != nil {
		return err
	}
	if etcd.run != nil {
		server.EtcdURL, p.ownURL = etcd.URL, true
	}
	server.data = etcd.DataDir
	if err := server.Start(); err != nil {
		return errors.Join(err, p.Stop())
	}
	if p.KubectlPath == "" {
		p.KubectlPath, _ = findKubectl("", p.assets) // KubeCtl.Run reports that there is none
	}
	return nil
}

// Stop stops the server and then its storage, and waits for both. It does nothing if they are not running.
func (p *ControlPlane) Stop() error {
	p.legacy = nil
	if p.ownURL {
		p.APIServer.EtcdURL, p.ownURL = nil, false
	}
	var errs []error
	if p.APIServer != nil {
		errs = append(errs, p.APIServer.Stop())
	}
	if p.Etcd != nil {
		errs = append(errs, p.Etcd.Stop())
	}
	return errors.Join(errs...)
}

// AddUser creates a user with a name and groups. RBAC determines its permissions. Its Config is a copy of base, which may be nil,
// with the address and the credentials. The server must have been started, unless you have set APIServer.SecureServing.Authn.
func (p *ControlPlane) AddUser(user User, base *rest.Config) (*AuthenticatedUser, error) {
	server := p.GetAPIServer()
	if server.Authn == nil {
		return nil, fmt.Errorf("envtest: add user %q: the API server was not started; call Start first, or set SecureServing.Authn", user.Name)
	}
	if base == nil {
		base = &rest.Config{}
	}
	cfg, err := server.SecureServing.AddUser(user, base)
	if err != nil {
		return nil, fmt.Errorf("envtest: add user %q: %w", user.Name, err)
	}
	return &AuthenticatedUser{plane: p, cfg: cfg}, nil
}

// APIURL returns the URL of the server, or nil before Start.
//
// Deprecated: use AuthenticatedUser.Config.
func (p *ControlPlane) APIURL() *url.URL { return p.GetAPIServer().URL }

// RESTClientConfig returns the config of a client with all permissions.
//
// Deprecated: use AddUser.
func (p *ControlPlane) RESTClientConfig() (*rest.Config, error) {
	user, err := p.legacyUser()
	if err != nil {
		return nil, err
	}
	return user.Config(), nil
}

// KubeCtl returns a kubectl with all permissions. If there is an error, its Run returns it.
//
// Deprecated: use AddUser and AuthenticatedUser.Kubectl.
func (p *ControlPlane) KubeCtl() *KubeCtl {
	user, err := p.legacyUser()
	if err != nil {
		return &KubeCtl{err: err}
	}
	kubectl, err := user.Kubectl()
	if err != nil {
		return &KubeCtl{err: err}
	}
	return kubectl
}

func (p *ControlPlane) legacyUser() (*AuthenticatedUser, error) {
	if p.legacy == nil {
		user, err := p.AddUser(User{Name: "default", Groups: []string{mastersGroup}}, nil)
		if err != nil {
			return nil, err
		}
		p.legacy = user
	}
	return p.legacy, nil
}
