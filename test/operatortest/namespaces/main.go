// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command namespaces handles the Namespaces in a project's manifests for make deploy and make
// undeploy. They need special care, because other teams may be using them too.
//
//	namespaces omit FILE
//	namespaces apply FILE PROJECT KUBECTL...
//	namespaces delete FILE PROJECT KUBECTL...
//
// FILE contains the manifests. KUBECTL is the command that reaches the cluster, with its flags.
//
// omit prints the manifests without their Namespaces, for kubectl apply and kubectl delete.
//
// apply creates each missing namespace with the annotation wherry.dev/created-by=PROJECT. In an
// existing namespace, it adds missing labels and annotations, but changes or removes only those
// that it set itself. It adds Pod Security labels only to a namespace that it created, and the
// enforce label only at creation. For an existing namespace, it prints each changed key with its
// old and new value, as well as the changes that it withheld. If any Namespace has an unknown field
// or a value of the wrong type, apply changes nothing.
//
// If an earlier release created the namespace, you can add the annotation by hand. apply then also
// changes values that were set by kubectl apply --server-side, no matter who ran it. The annotation
// has no effect in FILE.
//
// delete runs after the other objects have been deleted. It deletes a namespace only if the
// namespace carries the annotation and holds nothing but what Kubernetes and the operator leave
// behind: events, the default ServiceAccount, the cluster's CA, children of deleted objects, and
// the operator's Lease and webhook certificate. Otherwise, or if it cannot tell, it prints the
// command that would delete the namespace, and succeeds. In that case the Lease and the certificate
// remain as well.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// createdBy is the annotation that records which project created a namespace. It must not appear in
// the manifests, or kubectl apply would put it on anybody's namespace.
const createdBy = "wherry.dev/created-by"

// An installation is a project as deployed to one cluster.
type installation struct {
	project   string
	file      string // the path of the manifests
	manifests manifests
	kubectl   kubectl
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	isOmit := len(args) == 2 && args[0] == "omit"
	isChange := len(args) > 3 && (args[0] == "apply" || args[0] == "delete")
	if !isOmit && !isChange {
		return errors.New("usage: namespaces omit FILE, or namespaces apply|delete FILE PROJECT KUBECTL")
	}

	all, err := readManifests(args[1])
	if err != nil {
		return err
	}
	if isOmit {
		_, err := os.Stdout.Write(all.withoutNamespaces())
		return err
	}

	// Validate all Namespaces before changing any. delete skips this, as it needs only their names.
	if args[0] == "apply" {
		for _, namespace := range all.namespaces() {
			if err := validate(namespace); err != nil {
				return fmt.Errorf("nothing was changed: the Namespace %s in %s is invalid: %w", namespace.GetName(), args[1], err)
			}
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()

	in := installation{project: args[2], file: args[1], manifests: all, kubectl: newKubectl(args[3:])}
	handle := in.apply
	if args[0] == "delete" {
		handle = in.delete
	}

	for _, namespace := range all.namespaces() {
		if err := handle(ctx, namespace); err != nil {
			return fmt.Errorf("%s the namespace %s: %w", args[0], namespace.GetName(), err)
		}
	}
	return nil
}
