// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package concepts

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var (
	reliable client.Client
	lossy    client.Client // its writes are stored, but fail with errLost
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())

	env := &envtest.Environment{
		CRDDirectoryPaths:     []string{"../../../examples/guides/v1alpha1/sites.yaml"},
		ErrorIfCRDPathMissing: true,
	}
	os.Exit(harness.Run(m, env, connect))
}

func connect(config *rest.Config) error {
	scheme := runtime.NewScheme()
	err := errors.Join(corev1.AddToScheme(scheme), v1alpha1.AddToScheme(scheme))
	if err != nil {
		return err
	}

	reliable, err = client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}

	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return losesResponses{next} })
	lossy, err = client.New(config, client.Options{Scheme: scheme})
	return err
}

var errLost = errors.New("the response was lost")

// losesResponses sends every request, and drops the responses to writes.
type losesResponses struct{ next http.RoundTripper }

func (l losesResponses) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := l.next.RoundTrip(req)
	if err != nil || req.Method == http.MethodGet {
		return resp, err
	}
	return nil, errors.Join(errLost, resp.Body.Close())
}

// example is createSettings or applySettings.
type example func(context.Context, client.Client, *v1alpha1.Site) error

// A scenario calls an example as a controller would, for a Site whose image is v1.
type scenario func(t *testing.T, call example, site *v1alpha1.Site)

func oneCall(t *testing.T, call example, site *v1alpha1.Site) {
	harness.Must(t, call(t.Context(), reliable, site))
}

func threeCalls(t *testing.T, call example, site *v1alpha1.Site) {
	for range 3 {
		oneCall(t, call, site)
	}
}

func retryAfterLostResponse(t *testing.T, call example, site *v1alpha1.Site) {
	if err := call(t.Context(), lossy, site); !errors.Is(err, errLost) {
		t.Fatalf("the first call returned %v, want %v", err, errLost)
	}

	oneCall(t, call, site)
}

func changedSpec(t *testing.T, call example, site *v1alpha1.Site) {
	oneCall(t, call, site)

	site.Spec.Image = "v2"
	harness.Must(t, reliable.Update(t.Context(), site))
	oneCall(t, call, site)
}

// The documentation contrasts two ways to store a Site's settings in a ConfigMap. createSettings
// adds a ConfigMap with each call, which is wrong. applySettings always leaves exactly one.
func TestOnlyTheRightExampleIsIdempotent(t *testing.T) {
	for _, test := range []struct {
		name     string
		scenario scenario
		// These list the image in each ConfigMap that exists afterwards.
		wantCreated, wantApplied []string
	}{{
		name: "one call", scenario: oneCall,
		wantCreated: []string{"v1"}, wantApplied: []string{"v1"},
	}, {
		name: "three calls", scenario: threeCalls,
		wantCreated: []string{"v1", "v1", "v1"}, wantApplied: []string{"v1"},
	}, {
		name: "lost response", scenario: retryAfterLostResponse,
		wantCreated: []string{"v1", "v1"}, wantApplied: []string{"v1"},
	}, {
		name: "changed spec", scenario: changedSpec,
		wantCreated: []string{"v1", "v2"}, wantApplied: []string{"v2"},
	}} {
		t.Run(test.name, func(t *testing.T) {
			imagesAfter := func(call example) []string {
				site := newSite(t)
				test.scenario(t, call, site)
				return storedImages(t, site.Namespace)
			}

			expect.Equal(t, "images with createSettings", imagesAfter(createSettings), test.wantCreated)
			expect.Equal(t, "images with applySettings", imagesAfter(applySettings), test.wantApplied)
		})
	}
}

// newSite creates a Site with the image v1, in a new namespace.
func newSite(t *testing.T) *v1alpha1.Site {
	t.Helper()

	namespace := &corev1.Namespace{ObjectMeta: ctrl.ObjectMeta{GenerateName: "test-"}}
	harness.Must(t, reliable.Create(t.Context(), namespace))

	site := &v1alpha1.Site{
		ObjectMeta: ctrl.ObjectMeta{Namespace: namespace.Name, Name: "blog"},
		Spec:       v1alpha1.SiteSpec{Image: "v1"},
	}
	harness.Must(t, reliable.Create(t.Context(), site))
	return site
}

// storedImages returns the images in the ConfigMaps of a namespace, sorted.
func storedImages(t *testing.T, namespace string) []string {
	t.Helper()

	var list corev1.ConfigMapList
	harness.Must(t, reliable.List(t.Context(), &list, client.InNamespace(namespace)))

	var images []string
	for _, configMap := range list.Items {
		images = append(images, configMap.Data["image"])
	}
	slices.Sort(images)
	return images
}
