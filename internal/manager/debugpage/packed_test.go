// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A kind is shown as packed if all its objects in all shards are. A shard without objects counts
// only if no shard has any.
func TestPackedCoversAllShards(t *testing.T) {
	var (
		packed       = cache.KindContents{Kind: "Pod", Form: "typed", Objects: 1, Packed: true}
		decoded      = cache.KindContents{Kind: "Pod", Form: "typed", Objects: 1}
		emptyPacked  = cache.KindContents{Kind: "Pod", Form: "typed", Packed: true}
		emptyDecoded = cache.KindContents{Kind: "Pod", Form: "typed"}
	)
	tests := map[string]struct {
		first, second cache.KindContents
		wantRow       string // the kind, the number of objects, and the column Packed
		wantPacked    bool
	}{
		"both are packed":            {first: packed, second: packed, wantRow: "Pod 2 yes", wantPacked: true},
		"the first is decoded":       {first: decoded, second: packed, wantRow: "Pod 2 no"},
		"the second is decoded":      {first: packed, second: decoded, wantRow: "Pod 2 no"},
		"the first is empty":         {first: emptyDecoded, second: packed, wantRow: "Pod 1 yes", wantPacked: true},
		"the second is empty":        {first: packed, second: emptyDecoded, wantRow: "Pod 1 yes", wantPacked: true},
		"only an empty one packs":    {first: emptyPacked, second: decoded, wantRow: "Pod 1 no"},
		"both are empty, and pack":   {first: emptyPacked, second: emptyPacked, wantRow: "Pod 0 yes", wantPacked: true},
		"both are empty, and differ": {first: emptyPacked, second: emptyDecoded, wantRow: "Pod 0 no"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			page := newPage(debugpage.Process{})
			page.ShowShards(func() []debugpage.Shard {
				return []debugpage.Shard{
					{Number: 0, Page: newPage(debugpage.Process{Cache: []cache.KindContents{tc.first}})},
					{Number: 1, Page: newPage(debugpage.Process{Cache: []cache.KindContents{tc.second}})},
				}
			})

			text := words(page, overviewPath)
			asJSON := words(page, "?format=json")

			contains(t, text, "KIND OBJECTS PACKED", tc.wantRow)
			contains(t, asJSON, fmt.Sprintf(`"packed": %t`, tc.wantPacked))
		})
	}
}

// A few large objects must not make a kind look as if nothing of it were packed.
func TestPartlyPackedKindShowsItsShareAndTheReasons(t *testing.T) {
	shardWith := func(number, packed int, reasons string) debugpage.Shard {
		apps := cache.KindContents{Kind: "App", Form: "typed", Objects: 50, PackedObjects: packed, Packed: reasons == "", NotPacked: reasons}
		return debugpage.Shard{Number: number, Page: newPage(debugpage.Process{Cache: []cache.KindContents{apps}})}
	}
	page := newPage(debugpage.Process{})
	page.ShowShards(func() []debugpage.Shard {
		return []debugpage.Shard{shardWith(0, 50, ""), shardWith(1, 40, "mostly text"), shardWith(2, 36, "incompressible; mostly text")}
	})

	contains(t, words(page, overviewPath), "App 150 84%", "not packed: incompressible; mostly text")
	contains(t, words(page, "?format=json"), `"packedObjects": 126`, `"notPacked": "incompressible; mostly text"`)
}
