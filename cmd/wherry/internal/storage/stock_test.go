// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// onEachServer runs test on stock Kubernetes, once for each directory with kube-apiserver and etcd
// that WHERRY_STOCK lists. Without that variable, it runs test on the embedded server.
func onEachServer(t *testing.T, test func(*testing.T, server)) {
	dirs := filepath.SplitList(os.Getenv("WHERRY_STOCK"))
	if len(dirs) == 0 {
		test(t, startServer(t))
	}
	for _, dir := range dirs {
		t.Run("stock", func(t *testing.T) { test(t, startStockServer(t, dir)) })
	}
}

// startStockServer runs the etcd and the kube-apiserver in binDir until the test ends.
func startStockServer(t *testing.T, binDir string) server {
	t.Helper()
	dir, token := t.TempDir(), rand.Text()
	keyFile, tokenFile := filepath.Join(dir, "key.pem"), filepath.Join(dir, "tokens.csv")
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	keyText := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	must(t, os.WriteFile(keyFile, keyText, 0o600))
	must(t, os.WriteFile(tokenFile, []byte(token+",admin,admin,system:masters\n"), 0o600))

	etcdURL, port := "http://127.0.0.1:"+freePort(t), freePort(t)
	startProgram(t, filepath.Join(binDir, "etcd"),
		"--data-dir="+filepath.Join(dir, "etcd"), "--listen-peer-urls=http://127.0.0.1:0",
		"--listen-client-urls="+etcdURL, "--advertise-client-urls="+etcdURL)
	startProgram(t, filepath.Join(binDir, "kube-apiserver"),
		"--etcd-servers="+etcdURL, "--cert-dir="+dir, "--secure-port="+port,
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--service-cluster-ip-range=127.1.0.0/24", "--authorization-mode=RBAC", "--token-auth-file="+tokenFile,
		"--service-account-issuer=https://127.0.0.1:"+port,
		"--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile)

	config := &rest.Config{
		Host:            "https://127.0.0.1:" + port,
		BearerToken:     token,
		TLSClientConfig: rest.TLSClientConfig{Insecure: true}, // the server signs its own certificate
		QPS:             -1,
		Timeout:         time.Minute,
		WarningHandler:  rest.NoWarnings{},
	}
	namespaces := dynamic.NewForConfigOrDie(config).Resource(schema.GroupVersionResource{Version: "v1", Resource: "namespaces"})
	eventually(t, func() error {
		_, err := namespaces.Get(t.Context(), "default", metav1.GetOptions{})
		return err
	})
	return server{config: config}
}

// startProgram runs a program until the test ends, and prints its log if the test has failed.
func startProgram(t *testing.T, program string, args ...string) {
	t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &log
	must(t, cmd.Start())

	t.Cleanup(func() {
		_ = cmd.Wait() // the context kills it
		if t.Failed() {
			t.Logf("%s:\n%s", program, &log)
		}
	})
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	_, port, err := net.SplitHostPort(listener.Addr().String())
	must(t, err)
	must(t, listener.Close())
	return port
}
