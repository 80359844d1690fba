package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// issueCertificate fills the Secret if that is empty, injects its CA, and returns the certificate.
func issueCertificate(ctx context.Context, mgr ctrl.Manager) []byte {
	secret := &corev1.Secret{}
	utilruntime.Must(mgr.GetAPIReader().Get(ctx, client.ObjectKey{Namespace: "memo-system", Name: "webhook-certificate"}, secret))
	if len(secret.Data) == 0 {
		chain, key, err := cert.GenerateSelfSignedCertKey("webhook-service.memo-system.svc", nil, nil)
		utilruntime.Must(err)
		secret.Data = map[string][]byte{"tls.crt": chain, "tls.key": key}
		utilruntime.Must(mgr.GetClient().Update(ctx, secret))
	}

	ca := base64.StdEncoding.EncodeToString(secret.Data["tls.crt"])
	patch := fmt.Appendf(nil, `[{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": %q}]`, ca)
	for name, configuration := range map[string]client.Object{
		"mutating-webhook-configuration":   &admissionv1.MutatingWebhookConfiguration{},
		"validating-webhook-configuration": &admissionv1.ValidatingWebhookConfiguration{},
	} {
		configuration.SetName(name)
		utilruntime.Must(mgr.GetClient().Patch(ctx, configuration, client.RawPatch(types.JSONPatchType, patch)))
	}
	return secret.Data["tls.crt"]
}

// waitForMount returns when the kubelet has put the certificate into the volume.
func waitForMount(chain []byte) {
	for range time.Tick(100 * time.Millisecond) {
		if mounted, _ := os.ReadFile(filepath.Join(*certDir, "tls.crt")); bytes.Equal(mounted, chain) {
			return
		}
	}
}
