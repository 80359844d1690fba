// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// A Scaffold is a pending update to the files that wherry new wrote, such as the Makefile and the
// manifests. It is the result of merging this command's templates into the project, and exists only
// in memory until Write is called. Package rescaffold implements it.
type Scaffold interface {
	// Dir returns the directory of the project.
	Dir() string
	// Write writes the merged files. It returns an error if they have merge conflicts.
	Write(ctx context.Context) error
	// Generate regenerates the files that are derived from the merged ones, such as the manifests.
	Generate(ctx context.Context) error
}

// UpgradeScaffold implements wherry upgrade --scaffold. It is like [Upgrade], but also writes
// scaffold once the modules are upgraded.
//
// command is the version of Wherry that the running command was built from, and that its templates
// are written for. If the project would end up with any other version, UpgradeScaffold returns an
// error and changes nothing.
func UpgradeScaffold(ctx context.Context, out io.Writer, command origin.Origin, query string, scaffold Scaffold) error {
	u, err := prepareUpgrade(ctx, out, command, scaffold.Dir(), query)
	switch {
	case errors.Is(err, errAlreadyNewer):
		return errors.New("this command's scaffold is older than the project's version of Wherry: install a newer command")
	case err != nil:
		return err
	case !u.to.Same(command):
		return fmt.Errorf("nothing was changed: this command contains the scaffold from Wherry %s. "+
			"To get the scaffold from Wherry %s, install that version of the wherry command, and try again", command, u.to)
	}

	err = u.moveAll(ctx)
	if err != nil {
		return err
	}
	u.report(ctx)

	// Check the vendor directory for manual edits before the scaffold changes the imports.
	// Afterwards it could differ from a fresh one even without edits.
	vendor := findVendor(u.project)
	mayHaveEdits := vendor != nil && !vendor.isGenerated(ctx)

	err = scaffold.Write(ctx)
	if err != nil {
		u.printTodo(u.todo)
		return withVendorStep(err, vendor, mayHaveEdits)
	}

	// The scaffold may import more packages.
	err = u.tidy(ctx)
	if err == nil && vendor != nil {
		err = vendor.replace(ctx, mayHaveEdits)
	}
	if err == nil {
		u.say("Generating the manifests.")
		err = scaffold.Generate(ctx)
	}
	if err != nil {
		u.printTodo(u.todo)
		err = fmt.Errorf("the scaffold is merged, but a later step failed; fix the error, then run go mod tidy and make test: %w", err)
		return withVendorStep(err, vendor, mayHaveEdits)
	}

	return u.build(ctx)
}

// withVendorStep extends the instructions in err with a step that updates the vendor directory, if
// there is one, because the new scaffold may import packages that are not vendored yet.
func withVendorStep(err error, vendor *vendorFolder, mayHaveEdits bool) error {
	if vendor == nil {
		return err
	}

	step := "GOWORK=off go mod vendor"
	if vendor.command == "work" {
		step = "go work vendor"
	}
	if mayHaveEdits {
		step += "\nThat overwrites " + vendor.path + ", so first save any edits that you have made there"
	}
	return fmt.Errorf("%w\nThe project is vendored. Between go mod tidy and make test, run: %s", err, step)
}
