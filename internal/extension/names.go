// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "errors"

// ErrNameInUse is wrapped in the error for a controller whose manager already has one of that name.
var ErrNameInUse = errors.New("already exists in this manager")
