// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest/program"
)

// auditPolicy has the server report each request of one user. So a refusal is seen even if the operator ignores it.
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata, users: ["system:serviceaccount:%s:%s"]}]
`

func (r *Rehearsal) startServer(ctx context.Context) error {
	server, err := program.Find(ctx, r.options.Log)
	if err != nil {
		return err
	}
	m, policy := r.manifests, filepath.Join(r.temp, "audit.yaml")
	if err := os.WriteFile(policy, fmt.Appendf(nil, auditPolicy, m.namespace, m.account), 0o600); err != nil {
		return err
	}
	storage := "--storage=memory"
	if r.options.DataDir != "" {
		storage = "--data-dir=" + r.options.DataDir
	}
	cmd := exec.Command(server, storage, "--cluster", "--ready-json", "--exit-on-stdin-eof",
		"--apiserver-flag=audit-policy-file="+policy, "--apiserver-flag=audit-log-path=-")
	for _, service := range m.services {
		cmd.Args = append(cmd.Args, "--service="+service+"="+r.ports.webhooks)
	}
	output := &serverOutput{fail: r.fail, namespace: m.namespace}
	cmd.Stdout, cmd.Stderr = output, r.options.Log
	cmd.Env = append(cmd.Environ(), "NO_PROXY=*") // the webhooks are on this machine
	if _, err := cmd.StdinPipe(); err != nil {    // closed if this process is killed
		return err
	}
	if r.server, err = launch("the API server", cmd, r.fail); err != nil {
		return err
	}
	if err := r.Wait(ctx, output.ready); err != nil {
		return err
	}
	if r.Config, err = clientcmd.RESTConfigFromKubeConfig([]byte(*output.kubeconfig.Load())); err != nil {
		return err
	}
	r.Config.QPS = -1
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), authenticationv1.AddToScheme(scheme)); err != nil {
		return err
	}
	r.admin, err = client.New(r.Config, client.Options{Scheme: scheme})
	return err
}

// serverOutput reads the lines that the server prints: the ready line, and audit events.
type serverOutput struct {
	fail       func(error)
	namespace  string // of the operator
	kubeconfig atomic.Pointer[string]
	unread     []byte
}

func (o *serverOutput) Write(p []byte) (int, error) {
	o.unread = append(o.unread, p...)
	for {
		text, rest, complete := bytes.Cut(o.unread, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		o.unread = rest
		var line struct {
			Kubeconfig string
			auditEvent
		}
		switch err := json.Unmarshal(text, &line); {
		case err != nil:
			o.fail(fmt.Errorf("the API server printed %q: %w", text, err))
		case line.Kubeconfig != "":
			o.kubeconfig.Store(&line.Kubeconfig)
		case line.ResponseStatus.Code == http.StatusForbidden:
			o.forbidden(line.auditEvent)
		}
	}
}

// refusal matches the answer of authorization, and not a 403 of admission, which an operator may expect. Its verb can differ from
// the request's: an apply also needs create.
var refusal = regexp.MustCompile(`forbidden: User "[^"]*" cannot (\w+) `)

func (o *serverOutput) forbidden(e auditEvent) {
	if found := refusal.FindStringSubmatch(e.ResponseStatus.Message); found != nil && !e.isOptional(found[1]) {
		o.fail(fmt.Errorf("the operator's role forbids it to %s %s\nAdd this line beside the other markers, and run make generate:\n\t%s",
			found[1], e.path(), e.marker(found[1], o.namespace)))
	}
}

func (o *serverOutput) ready(context.Context) error {
	if o.kubeconfig.Load() == nil {
		return errors.New("the API server is not ready")
	}
	return nil
}

// auditEvent is a part of Event in audit.k8s.io/v1, whose module no project should need.
type auditEvent struct {
	RequestURI     string
	ObjectRef      struct{ APIGroup, Resource, Subresource, Namespace, Name string }
	ResponseStatus struct {
		Code    int
		Message string
	}
}

// isOptional reports whether the request is a watch of webhook/certs on an object that gets its CA. That package works without the
// right, and the roles of older projects lack it.
func (e auditEvent) isOptional(verb string) bool {
	withCA := []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations", "customresourcedefinitions"}
	return verb == "watch" && e.ObjectRef.Name != "" && slices.Contains(withCA, e.ObjectRef.Resource)
}

func (e auditEvent) path() string {
	before, _, _ := strings.Cut(e.RequestURI, "?")
	return before
}

// marker returns the line that permits the request.
func (e auditEvent) marker(verbs, ownNamespace string) string {
	object, where := e.ObjectRef, ""
	if object.Resource == "" {
		return "// +kubebuilder:rbac:urls=" + e.path() + ",verbs=" + verbs
	}
	if verbs == "list" || verbs == "watch" { // a cache needs all three
		verbs = "get;list;watch"
	}
	if object.Namespace == ownNamespace {
		where = ",namespace=system"
	}
	return fmt.Sprintf("// +kubebuilder:rbac:groups=%s,resources=%s%s,verbs=%s",
		cmp.Or(object.APIGroup, `""`), path.Join(object.Resource, object.Subresource), where, verbs)
}
