// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// This file is only linked with packages that import Prometheus themselves, because that import adds a route.
func init() {
	descriptions := make(chan *prometheus.Desc, 1000)
	prometheus.DefaultRegisterer.(*prometheus.Registry).Describe(descriptions)
	close(descriptions)
	for d := range descriptions {
		text := d.String()
		say(!strings.Contains(text, `fqName: "go_`) && !strings.Contains(text, `fqName: "process_`), "default registry: "+text)
	}
}
