// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"context"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
)

// readClaims returns the claims of other tools on the stored objects. It fails unless they are all
// on CRDs, which are the only objects that an installation can use without owning them.
func (in installation) readClaims(ctx context.Context) (claims []claim, err error) {
	isLive := map[string]bool{} // by owner, for the Helm releases that were looked up
	for _, o := range in.stored {
		c, isClaimed := claimOn(o)
		switch {
		case !isClaimed:
		case c.mark == helmMark && (c.outlivesRelease() || c.isIn(in.manifests)):
			if _, isKnown := isLive[c.owner()]; !isKnown {
				if isLive[c.owner()], err = in.releaseMayExist(ctx, c); err != nil {
					return nil, err
				}
			}
			isClaimed = isLive[c.owner()]
		default:
			isClaimed = !c.isIn(in.manifests)
		}
		if isClaimed {
			claims = append(claims, c)
		}
	}

	for _, c := range claims {
		if kindOf(c.object) != crdKind {
			return nil, fmt.Errorf("%s belongs to %s: use that tool, or check CONFIG and the cluster.\n%s",
				nameOf(c.object), c.owner(), in.howToRelease(c, claims))
		}
	}
	return claims, nil
}

// releaseMayExist reports whether the Helm release of a claim is installed, or cannot be looked up.
func (in installation) releaseMayExist(ctx context.Context, c claim) (bool, error) {
	records, err := in.kubectl.get(ctx, "secrets,configmaps", "--namespace="+c.releaseNamespace(),
		"--selector=owner=helm,name="+c.valueIn(c.object))
	if isForbidden(err) {
		fmt.Fprintf(os.Stderr, "note: you may not list the Secrets and ConfigMaps that record %s, so it counts as installed.\n", c.owner())
		return true, nil
	}
	return isInstalled(records), err
}

// howToRelease returns the commands that remove the mark of c from all the objects of its owner.
func (in installation) howToRelease(c claim, all []claim) string {
	lines := []string{"Only if that tool no longer manages these objects, first run:"}
	addCommand := func(namespace string, args ...string) {
		if namespace != "" {
			args = append(args, "--namespace", namespace)
		}
		lines = append(lines, in.kubectl.line(args...))
	}

	names := map[string][]string{} // by namespace
	for _, other := range all {
		switch o := other.object; {
		case other.mark != c.mark || other.owner() != c.owner():
		case c.managerPrefix != "":
			// Removing the label would not last if the manifests set it too.
			addCommand(o.GetNamespace(), "patch", nameOf(o), "--type=json", "--patch", managerRemoval(other))
		default:
			names[o.GetNamespace()] = append(names[o.GetNamespace()], nameOf(o))
		}
	}

	verb := "annotate"
	if c.isLabel {
		verb = "label"
	}
	for _, namespace := range slices.Sorted(maps.Keys(names)) {
		addCommand(namespace, slices.Concat([]string{verb}, names[namespace], []string{c.key + "-"})...)
	}
	return strings.Join(lines, "\n  ")
}

// managerRemoval returns a JSON patch that removes the field managers of a claim from its object. The
// patch fails if they have moved.
func managerRemoval(c claim) string {
	var operations []string
	for _, i := range slices.Backward(c.managersIn(c.object)) {
		entry := fmt.Sprintf("/metadata/managedFields/%d", i)
		operations = append(operations,
			fmt.Sprintf(`{"op":"test","path":"%s/manager","value":%q}`, entry, c.object.GetManagedFields()[i].Manager),
			fmt.Sprintf(`{"op":"remove","path":"%s"}`, entry))
	}
	return "[" + strings.Join(operations, ",") + "]"
}

// prepareApply reads the stored objects, and returns an error if applying the manifests would change
// another tool's object. It takes the CRDs of other tools out of the manifests.
func (in *installation) prepareApply(ctx context.Context) error {
	if err := in.readStored(ctx); err != nil {
		return err
	}
	claims, err := in.readClaims(ctx)
	if err != nil {
		return err
	}

	borrowed := in.takeOut(claims)
	// Only the API server knows the defaults of a CRD, so let it say what an apply would store.
	out, err := in.kubectl.query(ctx, borrowed, "apply", "--server-side", "--force-conflicts", "--dry-run=server", "--output=json")
	if err != nil {
		return fmt.Errorf("compare the manifests with the CRDs of %s: %w", claims[0].owner(), err)
	}
	applied, err := decodeObjects(out)
	if err != nil {
		return err
	}

	for _, c := range claims {
		if !reflect.DeepEqual(crdNamed(applied, c.object.GetName()).Object["spec"], c.object.Object["spec"]) {
			return fmt.Errorf("%s belongs to %s, and differs from yours: update it with that tool first.\n%s",
				nameOf(c.object), c.owner(), in.howToRelease(c, claims))
		}
		fmt.Printf("Using the CRD %s of %s, which is the same as yours.\n", c.object.GetName(), c.owner())
	}
	return nil
}

// takeOut removes the claimed objects from the manifests, and returns them.
func (in *installation) takeOut(claims []claim) manifests {
	isClaimed := func(m manifest) bool {
		return slices.ContainsFunc(claims, func(c claim) bool { return m.describes(c.object) })
	}
	taken := in.manifests.without(func(m manifest) bool { return !isClaimed(m) })
	in.manifests = in.manifests.without(isClaimed)
	return taken
}
