// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/internal/nodes"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// Options are the options of a server. Only DataDir is required.
type Options struct {
	// DataDir is the folder with the objects, the certificate authority and the administrator's token. It is created if it does not
	// exist. Only one server can use it at a time. It must be empty with file.Memory, which writes no files.
	DataDir string

	// Storage is the storage mode, which determines what a write waits for. The default is file.Durable.
	Storage file.Mode

	// Port is the port on 127.0.0.1. If it is zero, a free one is used.
	Port int

	// Flags are flags of kube-apiserver, as "name=value" without leading dashes. Flags that this package needs cannot be set.
	Flags []string

	// Without contains the names of controllers that are not started; see package controllers. AllControllers means all of them.
	// Without the namespace controller, deleted namespaces remain. Without the garbage collector, dependents of deleted owners
	// remain. Without the service account controller, namespaces have no default account.
	Without []string

	// Cluster also runs the scheduler, all other controllers of package controllers, and simulated nodes.
	Cluster bool
	// Nodes are nodes to create if they do not exist, each as a name with optional sizes and labels:
	// "big,cpu=64,memory=256Gi,pods=500,zone=a". The default is one node for 10,000 pods.
	Nodes []string

	// Services maps Services to ports on 127.0.0.1, as "namespace/name=9443", or "namespace/name:443=9443" for one port of a
	// Service. The server calls webhooks of the Service there, and checks their certificate for name.namespace.svc. The Service
	// must exist by then and have a ClusterIP.
	Services []string

	// Stock configures the server like the command kube-apiserver, including its start-up hooks. It is slower by several seconds,
	// and is used for comparisons.
	Stock bool

	// Etcd uses an etcd in this process instead of our storage. It is used for comparisons, and needs Stock, file.Memory and the
	// build tag "etcd".
	Etcd bool
}

func (o Options) validate() error {
	switch {
	case o.Storage == file.Memory && o.DataDir != "":
		return fmt.Errorf("storage mode %q keeps no files, but the data folder %s was named: leave one of them out",
			o.Storage, o.DataDir)
	case o.Storage != file.Memory && o.DataDir == "":
		return errors.New("there is no data folder: set one, or use the storage mode memory")
	case o.Etcd && !HasEtcd():
		return errors.New("this build has no etcd: build with -tags etcd")
	case o.Etcd && (!o.Stock || o.Storage != file.Memory):
		return errors.New("etcd goes with the stock assembly and the storage mode memory only")
	case o.Cluster && o.Stock:
		return errors.New("the stock assembly makes no nodes: leave out stock or cluster")
	case len(o.Nodes) > 0 && !o.Cluster:
		return fmt.Errorf("node %s needs a cluster: switch that on too", o.Nodes[0])
	case o.Port < 0 || o.Port > 65535:
		return fmt.Errorf("port %d does not exist: name one from 1 to 65535, or 0 for a free one", o.Port)
	}
	for _, name := range o.Without {
		if known := append(controllers.Names(), controllers.ServiceAccountTokens, AllControllers); !slices.Contains(known, name) {
			return fmt.Errorf("there is no controller %q to leave out: name one of %s", name, strings.Join(known, ", "))
		}
	}
	if _, err := nodes.Parse(o.Nodes); err != nil {
		return err
	}
	if _, err := egress.ParseRoutes(o.Services); err != nil {
		return err
	}
	for _, f := range o.Flags {
		name, _, ok := strings.Cut(f, "=")
		if !ok || name == "" || strings.HasPrefix(name, "-") {
			return fmt.Errorf("kube-apiserver flag %q is not of the form name=value", f)
		}
		if why, ok := reserved[name]; ok {
			return fmt.Errorf("kube-apiserver flag %q cannot be set: %s", name, why)
		}
	}
	return nil
}

// reserved contains flags of kube-apiserver that cannot be set, with the reasons.
var reserved = map[string]string{
	"advertise-address":                "the server is reached on loopback only",
	"anonymous-auth":                   "anonymous access is always off",
	"bind-address":                     "the server listens on loopback only",
	"cert-dir":                         "the certificates come from the data folder's own authority",
	"endpoint-reconciler-type":         "it would need etcd",
	"etcd-servers":                     "there is no etcd",
	"secure-port":                      "use the port option",
	"service-account-key-file":         "the key comes from the data folder's own identity",
	"service-account-signing-endpoint": "the key comes from the data folder's own identity",
	"service-account-signing-key-file": "the key comes from the data folder's own identity",
	"tls-cert-file":                    "the certificates come from the data folder's own authority",
	"tls-private-key-file":             "the certificates come from the data folder's own authority",
	"watch-cache":                      "the storage serves watches itself",
}
