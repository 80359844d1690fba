// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nilerror

import (
	"fmt"
	"reflect"
)

// Replace returns err, unless it is a nil pointer whose Error method panics. In that case it
// returns an error that explains the mistake. source names what has returned err, such as "the
// reconciler".
func Replace(err error, source string) error {
	value := reflect.ValueOf(err)
	isNilPointer := value.Kind() == reflect.Pointer && value.IsNil()
	if isNilPointer && fmt.Sprint(err) == "<nil>" { // fmt prints that if Error panics
		return fmt.Errorf("%s returned a nil %T as its error: return a plain nil", source, err)
	}
	return err
}
