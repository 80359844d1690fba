// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	certificatesv1 "k8s.io/api/certificates/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/util/cert"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The fake client counts the generations of the kinds that have got one in Kubernetes 1.37 and 1.38
// as the server does.
func TestRecentKindsHaveGenerations(t *testing.T) {
	harness.NeedKubernetes(t, 38, "the generations of these kinds")
	clients := map[string]client.Client{
		"server": newServer(t),
		"fake":   fake.NewClientBuilder().WithScheme(scheme.Scheme).WithServerBehaviour(fake.Generations).Build(),
	}

	for name, c := range clients {
		autoscaler := &autoscalingv2.HorizontalPodAutoscaler{Namespace: "default", Name: "web"}
		autoscaler.Spec.ScaleTargetRef = autoscalingv2.CrossVersionObjectReference{APIVersion: "apps/v1", Kind: "Deployment", Name: "web"}
		autoscaler.Spec.MaxReplicas = 2
		must(t, c.Create(t.Context(), autoscaler))
		autoscaler.Spec.MaxReplicas = 3
		must(t, c.Update(t.Context(), autoscaler))
		expect.Equal(t, name+": generation of a changed autoscaler", autoscaler.Generation, 2)

		bundle := &certificatesv1.ClusterTrustBundle{Name: "roots"}
		bundle.Spec.TrustBundle = newAuthority(t)
		must(t, c.Create(t.Context(), bundle))
		bundle.Spec.TrustBundle = newAuthority(t)
		must(t, c.Update(t.Context(), bundle))
		expect.Equal(t, name+": generation of a changed bundle", bundle.Generation, 2)

		request := newPodCertificateRequest(t) // its spec is immutable
		must(t, c.Create(t.Context(), request))
		expect.Equal(t, name+": generation of a new request", request.Generation, 1)
	}
}

// newAuthority returns the certificate of a new certificate authority, in PEM.
func newAuthority(t *testing.T) string {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	authority, err := cert.NewSelfSignedCACert(cert.Config{CommonName: "test"}, key)
	must(t, err)
	text, err := cert.EncodeCertificates(authority)
	must(t, err)
	return string(text)
}

func newPodCertificateRequest(t *testing.T) *certificatesv1.PodCertificateRequest {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	stub, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	must(t, err)

	return &certificatesv1.PodCertificateRequest{
		Namespace: "default", Name: "web",
		Spec: certificatesv1.PodCertificateRequestSpec{
			SignerName: "example.com/signer", StubPKCS10Request: stub,
			PodName: "web", PodUID: "1",
			ServiceAccountName: "web", ServiceAccountUID: "2",
			NodeName: "node", NodeUID: "3",
		},
	}
}
