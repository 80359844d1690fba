// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager"
)

// Step changes something as a user would: it creates, changes or deletes objects.
// It must not wait for the controllers, Explore does. It is called many times, so
// it must create its objects each time. It may write from several goroutines, if it
// waits for them.
type Step func(ctx context.Context, c client.Client) error

// Scenario is what Explore runs.
type Scenario struct {
	// Options are those of the manager, whose Scheme Steps and Check use too. Metrics
	// are not served. Each process gets a copy of a WebhookServer made by webhook.NewServer,
	// and by default one that serves the webhooks of the Environment. Any other WebhookServer
	// is shared by all processes. It keeps the handlers that the first one has passed to
	// Register, and does not serve those that Setup adds directly to its WebhookMux.
	Options manager.Options

	// Setup adds the controllers to a new manager, as the program does when it starts.
	// It is called again whenever the process ends, so it must create new reconcilers.
	Setup func(mgr manager.Manager) error

	// Steps are done one after the other. After each, Explore waits until the
	// controllers have nothing left to do.
	Steps []Step

	// Check returns an error if something is wrong after the last step. It is needed
	// only for what is not in the API server. To count creations there, see TimesCreated.
	Check func(ctx context.Context, c client.Client) error

	// Settle is how long no object must change until a step counts as ended. Reconciles
	// that run are waited for. While some are planned, Explore waits up to 4 s longer, or
	// for a RequeueAfter of up to 10 s, and brings them forward meanwhile. Default: 1 s.
	Settle time.Duration

	// Plans limits the number of runs with a fault. Default: no limit, and with the
	// flag -short 20. The plan "repeated reconciles" is tried in addition.
	Plans int

	// Seed chooses the plans if they are limited. Two runs with one seed choose nearly the same
	// plans, even if the controllers send a few more requests in one of them.
	Seed uint64

	// Reset is called before each run. It empties what outlives a process and is not in the
	// API server, such as the fake of an external system.
	Reset func()

	// Ignore names what is not compared, as reports do: "secrets default/db: .data.token".
	// A resource, an object or a field can stand alone, and includes all that is in it.
	// A * stands for any text.
	Ignore []string

	// Skip names plans that are not tried, as reports do, or by their first words, such as
	// "leader changes". A * stands for any text. An entry that matches no plan gets a hint.
	Skip []string
}

// Create returns a step that creates the object.
func Create(object client.Object) Step {
	return func(ctx context.Context, c client.Client) error { return c.Create(ctx, copyOf(object)) }
}

// Patch returns a step that changes the object with a JSON merge patch, such as
// {"spec":{"replicas":3}}.
func Patch(object client.Object, patch string) Step {
	return func(ctx context.Context, c client.Client) error {
		return c.Patch(ctx, copyOf(object), client.RawPatch(types.MergePatchType, []byte(patch)))
	}
}

// Delete returns a step that deletes the object.
func Delete(object client.Object) Step {
	return func(ctx context.Context, c client.Client) error { return c.Delete(ctx, copyOf(object)) }
}

func copyOf(object client.Object) client.Object { return object.DeepCopyObject().(client.Object) }
