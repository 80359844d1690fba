// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command namespaces handles the Namespaces of a project's manifests for make deploy and make
// undeploy, because other teams may use those namespaces too.
//
//	namespaces omit FILE
//	namespaces apply FILE PROJECT KUBECTL...
//	namespaces delete FILE PROJECT KUBECTL...
//
// FILE has the manifests. KUBECTL is the command that reaches the cluster, with its flags.
//
// omit prints the manifests without their Namespaces, for kubectl apply and kubectl delete.
//
// apply creates each missing namespace, with the annotation wherry.dev/created-by=PROJECT. In an
// existing one, it adds missing labels and annotations, and changes or removes only those that it
// has set itself. It adds Pod Security labels only to a namespace that it has created, and the
// label enforce only during that creation. It prints each key that it has changed in an existing
// namespace, with its old and new value, and the changes that it has withheld. If a Namespace has
// an unknown field or a value of the wrong type, apply changes nothing.
//
// You can add the annotation by hand to a namespace that an earlier release has created. apply
// then also changes the values that kubectl apply --server-side has set, whoever has run that.
// The annotation is ignored in FILE.
//
// delete runs after the other objects are deleted. It deletes a namespace only if that has the
// annotation, and holds nothing but what Kubernetes and the operator leave behind: events, the
// default ServiceAccount, the cluster's CA, children of deleted objects, and the operator's Lease
// and webhook certificate. Otherwise, or if it cannot find that out, it prints the command that
// would delete the namespace, and succeeds. That Lease and certificate then stay too.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// createdBy is the annotation that names the project which has created a namespace. The manifests
// must not have it: kubectl apply would put it on anybody's namespace.
const createdBy = "wherry.dev/created-by"

// An installation is a project in a cluster.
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

	// Validate all Namespaces before the first change. delete needs only their names.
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
