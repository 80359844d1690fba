// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/internal/expect"
)

// When they stop, local.Webhooks deletes the webhook configurations that it wrote, and
// local.Conversions restores the CRDs that it changed. Neither may undo somebody else's change.
// The helpers hooks and conversions create them for a process at localAddress.

const localAddress = "127.0.0.1:9443"

var errNoPermission = errors.New("no permission")

func mutatingConfig() client.Object   { return mutating(service(nil)) }
func validatingConfig() client.Object { return validating(service(nil)) }

// startAndStop calls start, cancels it once it is idle, and returns its log and its error.
func startAndStop(t *testing.T, start func(context.Context) error) (logged string, err error) {
	logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	ctx, cancel := context.WithCancel(logr.NewContext(t.Context(), logger))
	defer cancel()

	var running sync.WaitGroup
	running.Go(func() { err = start(ctx) })
	synctest.Wait()
	cancel()
	running.Wait()
	return logged, err
}

// The deletion is conditional on the configuration being unchanged. A failure is only logged.
func TestConfigurationThatStaysIsReported(t *testing.T) {
	conflictErr := apierrors.NewConflict(schema.GroupResource{}, "things", nil)
	notFoundErr := apierrors.NewNotFound(schema.GroupResource{}, "things")
	tests := map[string]struct {
		deleteErr error
		wantLog   string // empty if nothing must be logged at the stop
	}{
		"changed meanwhile": {deleteErr: conflictErr, wantLog: "changed by someone else"},
		"deletion fails":    {deleteErr: errNoPermission, wantLog: "Could not delete"},
		"already gone":      {deleteErr: notFoundErr},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := interceptor.NewClient(fake.NewClientBuilder().Build(), interceptor.Funcs{
					Delete: func(_ context.Context, _ client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
						got := new(client.DeleteOptions).ApplyOptions(opts).Preconditions
						want := &metav1.Preconditions{UID: new(obj.GetUID()), ResourceVersion: new(obj.GetResourceVersion())}
						expect.Equal(t, "preconditions of the deletion", got, want)
						return tc.deleteErr
					},
				})
				webhooks := hooks(cluster, mutatingConfig())

				logged, err := startAndStop(t, webhooks.Start)

				expect.ErrorIs(t, "Start", err, nil)
				// The message about the start ends with the address.
				_, loggedAtStop, startLogged := strings.Cut(logged, strconv.Quote(localAddress))
				expect.Equal(t, "the start is logged", startLogged, true)
				if tc.wantLog == "" {
					expect.Equal(t, "log at the stop", loggedAtStop, "")
				} else {
					expect.Contains(t, "log at the stop", loggedAtStop, tc.wantLog)
				}
			})
		})
	}
}

func TestConfigurationThatWasNotWrittenIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := fake.NewClientBuilder().WithObjects(mutatingConfig()).Build()
		readOnly := interceptor.NewClient(cluster, interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				return errNoPermission
			},
			Delete: func(_ context.Context, _ client.WithWatch, obj client.Object, _ ...client.DeleteOption) error {
				t.Errorf("got a deletion of a %T, want none", obj)
				return nil
			},
		})
		webhooks := hooks(readOnly, mutatingConfig(), validatingConfig())

		_, err := startAndStop(t, webhooks.Start)

		expect.ErrorIs(t, "Start", err, errNoPermission)
	})
}

func TestStoppedProcessWritesNothing(t *testing.T) {
	var nilClient client.Client // any request would panic
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	expect.ErrorIs(t, "Webhooks.Start", hooks(nilClient, mutatingConfig()).Start(ctx), nil)
	expect.ErrorIs(t, "Conversions.Start", conversions(nilClient).Start(ctx), nil)
}

// The requests of local.Conversions for two CRDs, in order. It uses Patch even to read a CRD.
const (
	_ = iota + 1 // read the first CRD
	_            // write it
	readSecondAtStart
	_ // write it
	readFirstAtStop
	_ // restore it
	readSecondAtStop
	restoreSecond
)

// A fault runs just before a request. If it returns an error, the request fails with it.
type fault func(client.Client) error

// injectFault returns a client that runs inject before its nth Patch, counting from 1.
func injectFault(cluster client.WithWatch, n int, inject fault) client.Client {
	patches := 0
	return interceptor.NewClient(cluster, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, p client.Patch, opts ...client.PatchOption) error {
			patches++
			if patches == n {
				if err := inject(c); err != nil {
					return err
				}
			}
			return c.Patch(ctx, obj, p, opts...)
		},
	})
}

// editWidgetCRD returns a fault in which somebody else applies a merge patch to the CRD of widgets.
func editWidgetCRD(t *testing.T, patch string) fault {
	return func(c client.Client) error {
		return c.Patch(context.Background(), definition(t, ""), client.RawPatch(types.MergePatchType, []byte(patch)))
	}
}

// Conversions saves a CRD's spec.conversion in an annotation, and restores it at the stop. The test
// follows the second of two CRDs, widgets, through a fault at each stage.
func TestSecondDefinitionIsRestoredUnlessThatWouldLoseAChange(t *testing.T) {
	failRequest := func(client.Client) error { return errNoPermission }
	damageAnnotation := editWidgetCRD(t, `{"metadata":{"annotations":{"webhook-local/conversion-before":"{"}}}`)
	takeOver := editWidgetCRD(t,
		`{"spec":{"conversion":{"webhook":{"clientConfig":{"caBundle":null,"url":"https://elsewhere:1/a/b"}}}}}`)
	original, takenOver, stillLocal := none, viaURL, ourConversion("/convert", `"v1"`)

	tests := map[string]struct {
		before         int
		fault          fault
		wantConversion string
		wantMessage    string // in the log or the error
	}{
		"nothing goes wrong": {wantConversion: original, wantMessage: localAddress},
		"read fails at the start": {
			before: readSecondAtStart, fault: failRequest,
			wantConversion: original, wantMessage: "conversion of " + widgetsName + ": no permission",
		},
		"damaged at the start": {
			before: readSecondAtStart, fault: damageAnnotation,
			wantConversion: original, wantMessage: widgetsName + ": annotation",
		},
		"the first CRD cannot be restored": {
			before: readFirstAtStop, fault: failRequest,
			wantConversion: original, wantMessage: "Could not restore",
		},
		"read fails at the stop": {
			before: readSecondAtStop, fault: failRequest,
			wantConversion: stillLocal, wantMessage: "no permission",
		},
		"damaged at the stop": {
			before: readSecondAtStop, fault: damageAnnotation,
			wantConversion: stillLocal, wantMessage: "annotation",
		},
		"changed after it was read": {
			before: restoreSecond, fault: takeOver,
			wantConversion: takenOver, wantMessage: "changed by someone else",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				gadgetCRD, widgetCRD := definition(t, original), definition(t, original)
				gadgetCRD.SetName("gadgets.example.com")
				cluster := fake.NewClientBuilder().WithObjects(gadgetCRD, widgetCRD).Build()
				localConversions := conversions(injectFault(cluster, tc.before, tc.fault))
				localConversions.Definitions = []string{gadgetCRD.GetName(), widgetCRD.GetName()}

				logged, err := startAndStop(t, localConversions.Start)

				got, _ := conversionOf(t, cluster)
				expect.Equal(t, "conversion of widgets", got, tc.wantConversion)
				expect.Contains(t, "log and error", fmt.Sprint(logged, err), tc.wantMessage)
			})
		})
	}
}
