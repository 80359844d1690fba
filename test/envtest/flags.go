// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// minimalFlags are flags of kube-apiserver that are always set. defaultFlags are set unless the deprecated Args are used. Both are
// the same as in controller-runtime.
var (
	minimalFlags = map[string][]string{
		"authorization-mode":       {"RBAC"},
		"service-cluster-ip-range": {"10.0.0.0/24"},
	}
	defaultFlags = map[string][]string{
		"allow-privileged":   {"true"},
		"authorization-mode": {"RBAC"},
		// Pods would need a service account, which tests usually do not create.
		"disable-admission-plugins": {"ServiceAccount"},
		"service-cluster-ip-range":  {"10.0.0.0/24"},
	}
)

// endWatchesFlag makes a real kube-apiserver end its watches when it stops. Without it, the server waits a minute for their clients.
// It exists since Kubernetes 1.27.
const endWatchesFlag = "shutdown-watch-termination-grace-period"

// hasFlag reports whether the help of a program names a flag.
func hasFlag(path, name string, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), deadline.Limit(limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "--help")
	cmd.WaitDelay = time.Second     // a script may leave a child that holds the output open
	help, _ := cmd.CombinedOutput() // a broken program is reported when it starts
	return strings.Contains(string(help), "--"+name)
}

// DefaultKubeAPIServerFlags are flags for APIServer.Args, which otherwise have no defaults.
//
// Deprecated: use APIServer.Configure, which changes single flags.
var DefaultKubeAPIServerFlags = []string{
	"--advertise-address=127.0.0.1",
	"--etcd-servers={{ with .EtcdURL }}{{ . }}{{ end }}",
	"--cert-dir={{ .CertDir }}",
	"--secure-port={{ with .SecurePort }}{{ . }}{{ end }}",
	"--disable-admission-plugins=ServiceAccount",
	"--service-cluster-ip-range=10.0.0.0/24",
	"--allow-privileged=true",
}

// unused are flags of kube-apiserver that the embedded server ignores, because it has its own storage, certificates and addresses.
// A name that ends with a dash is a prefix.
var unused = []string{
	"advertise-address",
	"cert-dir",
	"endpoint-reconciler-type",
	"etcd-",
	"insecure-bind-address",
	"insecure-port",
	"service-account-key-file",
	"service-account-signing-endpoint",
	"service-account-signing-key-file",
	"storage-backend",
	"tls-cert-file",
	"tls-private-key-file",
	"watch-cache",
	"watch-cache-sizes",
}

func isUnused(name string) bool {
	return slices.ContainsFunc(unused, func(u string) bool {
		return name == u || strings.HasSuffix(u, "-") && strings.HasPrefix(name, u)
	})
}

// serverFlag is the flag of the embedded server's program that sets a flag of kube-apiserver, as name=value.
const serverFlag = "--apiserver-flag"

// embedded converts flags of kube-apiserver to arguments of the embedded server's program. It also returns the names of flags that
// have no effect, except those in settled.
func embedded(flags []flagValues, settled ...string) (args, passedOver []string) {
	for _, f := range flags {
		values := slices.DeleteFunc(slices.Clone(f.values), func(v string) bool { return v == "" })
		switch {
		case len(values) == 0 && len(f.values) > 0: // a default without a value
		case slices.Contains(settled, f.name):
		case f.name == "v" && len(values) > 0: // the program logs nothing without its own flag
			args = append(args, "--v", values[len(values)-1])
		case isUnused(f.name):
			passedOver = append(passedOver, f.name)
		case len(values) == 0: // only boolean flags have no value
			args = append(args, serverFlag, f.name+"=true")
		default:
			for _, v := range values {
				args = append(args, serverFlag, f.name+"="+v)
			}
		}
	}
	return args, passedOver
}
