// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/extension"
)

// Shard is a part of the objects that one replica reconciles.
type Shard struct {
	Number int    `json:"number"`
	Owner  string `json:"owner"` // the replica; empty if there is none
	Self   bool   `json:"self"`  // this process is the owner
	Page   *Page  `json:"-"`     // nil unless the shard runs or warms up in this process
}

// ShowShards adds a table of shards to the page, and the controllers and caches
// of their pages. shards is called for each request. It does nothing if p is nil.
func (p *Page) ShowShards(shards func() []Shard) {
	if p != nil {
		p.shards.Store(&shards)
	}
}

// overview collects the state of the page, of its shards and of the shared page.
func (p *Page) overview() Overview {
	o := Overview{Process: p.process(), Controllers: []Controller{}}
	o.Cache = slices.Clone(o.Cache)
	o.addControllers(p)
	if p != shared {
		o.addControllers(shared)
	}
	if shards := p.shards.Load(); shards != nil {
		o.Shards = (*shards)()
	}
	for _, s := range o.Shards {
		if s.Page != nil {
			o.addControllers(s.Page)
			o.addCache(s.Page.process().Cache)
		}
	}
	sort.Slice(o.Controllers, func(i, j int) bool { return o.Controllers[i].Name < o.Controllers[j].Name })
	return o
}

// addControllers adds the controllers of a page. Those with one name become one.
func (o *Overview) addControllers(p *Page) {
	p.mu.Lock()
	reporters := slices.Collect(maps.Keys(p.reporters))
	p.mu.Unlock() // a controller holds its own lock when it calls Show
	for _, r := range reporters {
		c := r.State()
		if checker, ok := r.(extension.AbsenceChecker); ok {
			markDeleted(c.Objects, checker)
		}
		i := slices.IndexFunc(o.Controllers, func(other Controller) bool { return other.Name == c.Name })
		if i < 0 {
			i, o.Controllers = len(o.Controllers), append(o.Controllers, Controller{Name: c.Name, Ready: map[int]int{}})
		}
		sum := &o.Controllers[i]
		sum.Workers, sum.Delayed, sum.Objects = sum.Workers+c.Workers, sum.Delayed+c.Delayed, append(sum.Objects, c.Objects...)
		sort.SliceStable(sum.Objects, func(i, j int) bool { return sum.Objects[i].Name < sum.Objects[j].Name })
		if h, ok := r.(extension.Hinter); ok {
			sum.hints = slices.Compact(slices.Sorted(slices.Values(append(sum.hints, h.Hints()...))))
		}
		for priority, n := range c.Ready {
			sum.Ready[priority] += n
		}
	}
}

func (o *Overview) addCache(kinds []cache.KindContents) {
	for _, k := range kinds {
		i := slices.IndexFunc(o.Cache, func(other cache.KindContents) bool { return other.Kind == k.Kind && other.Form == k.Form })
		if i < 0 {
			o.Cache = append(o.Cache, k)
			continue
		}
		sum := &o.Cache[i]
		sum.Objects, sum.Bytes = sum.Objects+k.Objects, sum.Bytes+k.Bytes
		sum.Synced, sum.Error = sum.Synced && k.Synced, cmp.Or(sum.Error, k.Error)
		sum.SkippedWrites, sum.Unreadable = sum.SkippedWrites+k.SkippedWrites, strings.TrimSpace(sum.Unreadable+"\n"+k.Unreadable)
		if k.LastEvent.After(sum.LastEvent) {
			sum.LastEvent = k.LastEvent
		}
	}
}

// shardSection has a row for each owner.
func shardSection(shards []Shard) section {
	s := section{title: "Shards", columns: []column{{"Owner", 52, ""}, {"Shards", 44, ""}}}
	for _, shard := range shards {
		owner, number := cmp.Or(plain(shard.Owner), "nobody"), fmt.Sprint(shard.Number)
		if shard.Self {
			owner += " (this process)"
		} else if shard.Page != nil {
			number += " (warms up here)"
		}
		if i := slices.IndexFunc(s.rows, func(r row) bool { return r.cells[0] == owner }); i >= 0 {
			s.rows[i].cells[1] += ", " + number
		} else {
			s.rows = append(s.rows, row{cells: []string{owner, number}, problem: shard.Owner == ""})
		}
	}
	return s
}
