// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package names

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/internal/creation"
)

const domain = "wherry.dev"

// Children.Apply stores these on children.
const (
	// SetLabel is used to list a set, which consists of the children that one owner applies with one
	// FieldOwner. Its value is a [Hash] of the owner's UID and the FieldOwner, or RetainedSet. It does
	// not prove ownership, because other controllers copy labels.
	SetLabel = domain + "/children"

	// RetainedSet is the value of SetLabel on retained children. No set has this value, so no set
	// prunes them.
	RetainedSet = "retained"

	// OwnerLabel identifies the owner of a child that has no controller reference. Its value is a
	// [Hash] of the kinds and names of both, and of their namespaces if those differ.
	OwnerLabel = domain + "/owner"

	// AppliedAnnotation holds a [Hash] of the manifest of a child with the Replace rule.
	AppliedAnnotation = domain + "/applied"

	// HeadlessSuffix follows that hash on a Service that a webhook made headless on creation. Replacing
	// that Service is pointless, because the new one would be headless too.
	HeadlessSuffix = "-headless"

	// RepairManager is the field manager for repairs. The set takes the repaired fields over
	// immediately, so an entry for this manager in managedFields means that a repair was interrupted.
	RepairManager = "wherry-repair"
)

// ArgoCDOptions maps the annotations that keep Argo CD from deleting a retained child to their values.
var ArgoCDOptions = map[string]string{
	"argocd.argoproj.io/sync-options":    "Prune=false,Delete=false",
	"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
}

// These annotations concern the retained data of an owner.
const (
	// DataAnnotation lists the children with data that an owner has had, so that a lost child can be told
	// from a new one. It is stored on the owner and on its PVCs and Secrets, and has one word for each
	// FieldOwner, separated by spaces. This is the word for an owner with two PVCs:
	//
	//	bb4280.06e55b.6b86b2=854ddd1816.5feceb,469ced8b4d.6b86b2
	//
	// Before the equals sign come the [RecordHash] values of the owner's kind and name, of the FieldOwner,
	// and of the owner's UID. After it comes an entry for each child: the first ten digits of its
	// OwnerLabel, and the RecordHash of its UID. An entry ends with a question mark if the owner has only
	// inherited it, and has neither had the child nor seen it missing.
	DataAnnotation = domain + "/data"

	// GiveUpAnnotation is set on an owner by a person who accepts the loss of some children. Its value
	// has a [ShortHash] for each loss, separated by dots.
	GiveUpAnnotation = domain + "/give-up"
)

const externalPrefix = creation.AnnotationPrefix

// ResourceAnnotation returns the key of the annotation in which External records that it has found
// the resource of a condition. The type of a condition can have a prefix of its own. The value is
// either Disowned, or:
//
//	OBJECT/PLACE/REST
//
// OBJECT is a [ShortHash] of the object's group, kind, namespace and name. PLACE is one of
// External.Place, if that is set. REST is ignored but preserved, because older objects list their
// finalizers there.
func ResourceAnnotation(condition string) string { return creation.Annotation(condition) }

// Disowned is the value of a ResourceAnnotation with which a person has given up the resource for good.
const Disowned = "forget"

// ForgetAnnotation returns the key of the annotation with which a person gives up the resource of a
// condition. Its value is a [ShortHash] of the object's UID, and the condition's type and time.
func ForgetAnnotation(condition string) string { return "forget." + ResourceAnnotation(condition) }

// AdoptAnnotation returns the key of the annotation with which a person moves the resource of a
// condition to this cluster. Its value is OLD/NEW, the IDs of both clusters, so that a copy of it in a
// third cluster has no effect.
func AdoptAnnotation(condition string) string { return "adopt." + ResourceAnnotation(condition) }

// CleanedUpAnnotation returns the key of the annotation that records the end of a finalizer's cleanup.
func CleanedUpAnnotation(finalizer string) string {
	return "cleaned-up." + externalPrefix + ShortHash(finalizer)
}

// CleanedUpValue returns the value of a CleanedUpAnnotation, which does not apply to a copy of the
// object.
func CleanedUpValue(object types.UID) string { return "uid=" + string(object) }

// IsBookkeeping reports whether an annotation of an owner concerns only package keep.
func IsBookkeeping(key string) bool {
	isOfExternal := strings.HasPrefix(key, externalPrefix) || strings.Contains(key, "."+externalPrefix)
	return isOfExternal || key == DataAnnotation || key == GiveUpAnnotation
}

// Hash returns the first 32 hexadecimal digits of data's SHA-256 sum, which are a valid label value.
func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// ShortHash returns the first eight digits of a [Hash].
func ShortHash(text string) string { return Hash([]byte(text))[:8] }

// RecordHash returns the first six digits of a [Hash], for a DataAnnotation.
func RecordHash(text string) string { return Hash([]byte(text))[:6] }
