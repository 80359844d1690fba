// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
)

const shrinkCRDsAdvice = "To make the CRDs smaller, omit their field descriptions: " +
	"in the Makefile, change crd:generateEmbeddedObjectMeta=true to crd:generateEmbeddedObjectMeta=true,maxDescLen=0."

// CheckInstaller is like CheckDeployable, but also writes a warning to out for each object that is
// too large for a client-side kubectl apply.
func CheckInstaller(out io.Writer, dir, file string) error {
	objects, err := readDeployable(dir, file)
	if err != nil {
		return err
	}

	var warning string
	for _, o := range objects {
		size, err := appliedSize(o)
		if err != nil {
			return err
		}
		if size > validation.TotalAnnotationSizeLimitB {
			warning += fmt.Sprintf("warning: %s is %d KiB, so a plain kubectl apply fails with \"annotations: Too long\".\n", describe(o), size>>10)
		}
	}
	if warning == "" {
		return nil
	}

	_, err = fmt.Fprintf(out, "%sInstall with make deploy, with kubectl apply --server-side, or in Argo CD with ServerSideApply=true.\n%s\n",
		warning, shrinkCRDsAdvice)
	return err
}

// appliedSize returns the total size in bytes of o's annotations after a client-side apply, which
// stores the JSON of the whole object in one more annotation.
func appliedSize(o *object) (int, error) {
	objectJSON, err := json.Marshal(o)
	// kubectl's copy includes an annotations field even if the object has no annotations.
	size := len(corev1.LastAppliedConfigAnnotation) + len(objectJSON) + len(`"annotations":{},`)
	for key, value := range o.GetAnnotations() {
		size += len(key) + len(value)
	}
	return size, err
}

// warnOfLargeRelease writes a warning to out if a release of the chart may not fit into the Secret
// in which Helm stores it. This is not an error, because helm template and Argo CD store no
// release.
func warnOfLargeRelease(out io.Writer, files folder, rendered []byte) error {
	size, err := releaseSize(files, rendered)
	// Leave a margin of 5%, because the size is an estimate and the user's values add to it.
	if err != nil || size < corev1.MaxSecretSize*95/100 {
		return err
	}

	_, err = fmt.Fprintf(out, "warning: a release of this chart is about %d KiB. "+
		"Above %d KiB, helm install fails with \"data: Too long\".\n%s\n", size>>10, corev1.MaxSecretSize>>10, shrinkCRDsAdvice)
	return err
}

// releaseSize estimates the size in bytes of a release Secret. Helm encodes the chart's files and
// the rendered manifest as JSON, compresses that with gzip, and encodes the result in base64.
func releaseSize(files folder, rendered []byte) (int, error) {
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		return 0, err
	}

	encodeErr := json.NewEncoder(w).Encode(struct {
		Files    folder
		Manifest string
	}{files, string(rendered)})
	closeErr := w.Close()
	return base64.StdEncoding.EncodedLen(compressed.Len()), errors.Join(encodeErr, closeErr)
}
