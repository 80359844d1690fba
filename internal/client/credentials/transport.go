// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package credentials

import (
	"net/http"
	"reflect"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/transport"
)

// headerOfTransport returns the credentials of client-go's outermost wrapper in rt that has any,
// because that one wins. The wrappers have no methods for that, so this reads their fields.
func headerOfTransport(rt http.RoundTripper) header {
	for {
		switch reflect.TypeOf(rt) {
		case reflect.TypeOf(transport.NewBearerAuthRoundTripper("", nil)):
			return header{token: stringAt(rt, "bearer"), tokenFile: stringAt(rt, "source", "base", "path")}
		case reflect.TypeOf(transport.NewBasicAuthRoundTripper("", "", nil)):
			return header{username: stringAt(rt, "username"), password: stringAt(rt, "password")}
		}

		wrapper, ok := rt.(utilnet.RoundTripperWrapper)
		if !ok {
			return header{}
		}
		rt = wrapper.WrappedRoundTripper()
	}
}

// stringAt follows a path of field names from rt, through any pointers and interfaces. It returns
// "" unless the path leads to a string.
func stringAt(rt http.RoundTripper, path ...string) string {
	value := reflect.ValueOf(rt)
	for _, name := range path {
		for value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface {
			value = value.Elem()
		}
		if value.Kind() != reflect.Struct {
			return ""
		}
		value = value.FieldByName(name)
	}

	if value.Kind() != reflect.String {
		return ""
	}
	return value.String()
}
