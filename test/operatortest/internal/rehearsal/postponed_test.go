// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// An object in a version that is not stored needs the operator's conversion. A prerequisite waits
// for that. An object of the manifests must not, because a real installation would fail too.
func TestOnlyAPrerequisiteWaitsForTheConversion(t *testing.T) {
	t.Parallel()
	rendered := renderExample(t)
	rehearsal := startExample(t, rendered)
	defer func() { harness.Must(t, rehearsal.Stop()) }()

	// The example has a single version, so a server of the test converts in place of the operator.
	var isConverting atomic.Bool
	withNotes := rendered + "\n---\n" + convertedNoteCRD(t, &isConverting)
	oldNote := strings.Replace(noteYAML("old"), "example.com/v1", "example.com/v1beta1", 1)
	harness.Must(t, rehearsal.StopOperator())

	rehearsal.project = mustParse(t, withNotes+"\n---\n"+oldNote)
	wantErrorWith(t, rehearsal.install(t.Context()), "conversion webhook for")

	withPrerequisite, err := renderWithPrerequisites(t, withNotes, map[string]string{"note.yaml": oldNote})
	harness.Must(t, err)
	rehearsal.project = withPrerequisite
	harness.Must(t, rehearsal.install(t.Context()))

	isConverting.Store(true)
	harness.Must(t, rehearsal.RestartOperator(t.Context()))

	note := decodeObject(t, noteYAML("old"))
	expect.ErrorIs(t, "get the prerequisite", rehearsal.admin.Get(t.Context(), client.ObjectKeyFromObject(note), note), nil)
}

// convertedNoteCRD returns a CRD that stores v1 and also serves v1beta1. Its conversion webhook
// fails unless isConverting is set.
func convertedNoteCRD(t *testing.T, isConverting *atomic.Bool) string {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isConverting.Load() {
			http.Error(w, "the operator is not running", http.StatusServiceUnavailable)
			return
		}
		if err := convertNotes(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	}))
	t.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return noteCRDYAML + fmt.Sprintf(`
  - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: %q, caBundle: %s}}`, server.URL, base64.StdEncoding.EncodeToString(ca))
}

// convertNotes answers a ConversionReview. The versions differ only in their names.
func convertNotes(w http.ResponseWriter, r *http.Request) error {
	var review apiextensionsv1.ConversionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		return err
	}

	review.Response = &apiextensionsv1.ConversionResponse{UID: review.Request.UID, Result: metav1.Status{Status: metav1.StatusSuccess}}
	for _, object := range review.Request.Objects {
		note := &unstructured.Unstructured{}
		if err := note.UnmarshalJSON(object.Raw); err != nil {
			return err
		}
		note.SetAPIVersion(review.Request.DesiredAPIVersion)
		review.Response.ConvertedObjects = append(review.Response.ConvertedObjects, runtime.RawExtension{Object: note})
	}

	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(review)
}
