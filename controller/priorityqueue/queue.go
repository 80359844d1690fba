// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package priorityqueue

import (
	"container/heap"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/controller/recovery"
)

// The limits of a queue.
const (
	// ageAfter is how long a ready key can be passed over before some calls of
	// Get return it despite its priority.
	ageAfter = 10 * time.Second

	// ageShare is how often: one of so many calls of Get returns the oldest
	// key.
	ageShare = 4

	// drainStall is how long ShutDownWithDrain waits without progress.
	drainStall = 2 * time.Minute

	// maxDelay is about a century. A due time computed from it cannot overflow.
	maxDelay = time.Duration(math.MaxInt64 / 3)

	// shrinkAbove is the number of entries from which the map is replaced when
	// only one in shrinkRatio is left, because a Go map never shrinks.
	shrinkAbove = 16384
	shrinkRatio = 16
)

type phase uint8

const (
	running phase = iota
	draining
	stopped
)

// queue implements PriorityQueue. mu guards all fields except the limiter and
// the histograms in metrics, which are used without it.
type queue[T comparable] struct {
	limiter recovery.Limiter[T]
	metrics *queueMetrics
	epoch   time.Time
	tenant  func(T) string // nil unless the queue is fair

	mu      sync.Mutex
	work    sync.Cond // signalled when an entry becomes ready or the phase changes
	drained sync.Cond // signalled when there is progress while draining
	phase   phase

	entries       map[T]*entry[T]
	peakEntries   int // highest number of entries in this map
	seq           uint64
	nReady        int // ready entries, including those that wait for Done
	skippedOldest int // calls of Get since the oldest ready entry was returned
	levels        levels[T]
	byAge         list[T] // ready entries, oldest first
	inFlight      list[T] // entries that a worker has, oldest first
	delayed       delayHeap[T]
	timer         queueTimer
	progress      uint64 // number of calls of Get and Done, for drainStall
}

func newQueue[T comparable](limiter workqueue.TypedRateLimiter[T], m *queueMetrics, faults *recovery.Recorder) *queue[T] {
	q := &queue[T]{
		limiter:  recovery.Limiter[T]{Limiter: limiter, Recorder: faults},
		metrics:  m,
		epoch:    time.Now(),
		entries:  map[T]*entry[T]{},
		byAge:    list[T]{link: ageLink},
		inFlight: list[T]{link: flightLink},
	}
	q.work.L, q.drained.L = &q.mu, &q.mu
	return q
}

// now returns the nanoseconds since the queue was created, from the monotonic
// clock.
func (q *queue[T]) now() int64 { return int64(time.Since(q.epoch)) }

// Add queues a key with priority 0.
func (q *queue[T]) Add(item T) { q.add(item, 0, 0, nil) }

// AddAfter queues a key with priority 0 after a delay.
func (q *queue[T]) AddAfter(item T, d time.Duration) { q.add(item, 0, d, nil) }

// AddRateLimited queues a key with priority 0 after the rate limiter's delay.
func (q *queue[T]) AddRateLimited(item T) { q.add(item, 0, q.limiter.When(item), nil) }

// AddWithOpts implements PriorityQueue.
func (q *queue[T]) AddWithOpts(o AddOpts, items ...T) {
	for _, item := range items {
		q.addWithOpts(o, nil, item)
	}
}

// AddWithCause is AddWithOpts for one key, and records the cause.
func (q *queue[T]) AddWithCause(o AddOpts, c Cause, item T) { q.addWithOpts(o, &c, item) }

func (q *queue[T]) addWithOpts(o AddOpts, c *Cause, item T) {
	after := o.After
	if o.RateLimited {
		if d := q.limiter.When(item); after == 0 || d < after {
			after = d
		}
	}
	priority := 0
	if o.Priority != nil {
		priority = *o.Priority
	}
	q.add(item, priority, after, c)
}

// add adds a key. c may be nil.
func (q *queue[T]) add(item T, priority int, after time.Duration, c *Cause) {
	tenant := q.tenantOf(item)
	q.mu.Lock()
	if q.phase == running {
		q.addLocked(item, tenant, priority, after, c)
	}
	q.mu.Unlock()
}

// addLocked is add; q.mu must be held.
func (q *queue[T]) addLocked(item T, tenant string, priority int, after time.Duration, c *Cause) {
	e := q.entries[item]
	if e == nil {
		e = q.newEntry(item)
	}
	if e.state == notQueued {
		e.priority, e.tenant = priority, tenant
	}
	if c != nil {
		e.causes.add(c)
	}
	if after > 0 {
		q.metrics.retries.Inc()
	}
	if e.state == ready { // only the priority can change, so the time is not needed
		if priority > e.priority {
			q.raisePriority(e, priority)
		}
		return
	}
	now := q.now()
	if after > 0 {
		q.addDelayed(e, priority, now, now+int64(min(after, maxDelay)))
		return
	}
	q.addReady(e, priority, now)
}

func (q *queue[T]) addDelayed(e *entry[T], priority int, now, due int64) {
	switch e.state {
	case notQueued:
		q.seq++
		e.state, e.due, e.seq = waiting, due, q.seq
		heap.Push(&q.delayed, e)
	case waiting:
		e.priority = max(e.priority, priority)
		if due >= e.due {
			return
		}
		e.due = due
		heap.Fix(&q.delayed, e.heapIndex)
	}
	q.scheduleTimer(now)
}

func (q *queue[T]) addReady(e *entry[T], priority int, now int64) {
	if e.state == waiting {
		heap.Remove(&q.delayed, e.heapIndex)
	}
	e.priority = max(e.priority, priority)
	q.makeReady(e, now)
}

// makeReady marks the entry as ready and counts it. If a worker still has the
// key, the entry takes its place, but Get passes it over until Done.
func (q *queue[T]) makeReady(e *entry[T], since int64) {
	e.state, e.readySince = ready, since
	e.level = q.levelFor(e.priority)
	e.level.depth.Inc()
	q.metrics.adds.Inc()
	q.nReady++
	e.level.ready.pushBack(e)
	q.byAge.pushBack(e)
	if !e.inFlight {
		q.work.Signal()
	}
}

// raisePriority moves a ready entry to the end of a higher priority. Its place
// in byAge does not change.
func (q *queue[T]) raisePriority(e *entry[T], priority int) {
	from := e.level
	e.priority, e.level = priority, q.levelFor(priority)
	from.depth.Dec()
	e.level.depth.Inc()
	from.ready.remove(e)
	e.level.ready.pushBack(e)
	q.dropIfEmpty(from)
}

// levelFor returns the level of a priority and creates it if necessary.
func (q *queue[T]) levelFor(priority int) *level[T] {
	i := q.levels.find(priority)
	if i < len(q.levels) && q.levels[i].priority == priority {
		return q.levels[i]
	}
	l := &level[T]{priority: priority, ready: q.newLine(), depth: q.metrics.depth(priority)}
	q.levels = slices.Insert(q.levels, i, l)
	return l
}

// dropIfEmpty removes an empty level if there are more than maxEmptyLevels.
func (q *queue[T]) dropIfEmpty(l *level[T]) {
	if l.ready.size() > 0 || len(q.levels) <= maxEmptyLevels {
		return
	}
	i := q.levels.find(l.priority)
	if i == len(q.levels) || q.levels[i] != l {
		return
	}
	q.levels = slices.Delete(q.levels, i, i+1)
}

// Get returns the next key. It blocks until there is one or the queue is shut
// down. The caller must call Done with the key.
func (q *queue[T]) Get() (item T, shutdown bool) {
	t, shutdown := q.Take()
	return t.Key, shutdown
}

// GetWithPriority implements PriorityQueue.
func (q *queue[T]) GetWithPriority() (item T, priority int, shutdown bool) {
	t, shutdown := q.Take()
	return t.Key, t.Priority, shutdown
}

// Take is Get, and also returns the priority and the causes.
func (q *queue[T]) Take() (t Taken[T], shutdown bool) {
	q.mu.Lock()
	for {
		if t, ok := q.takeLocked(q.now()); ok {
			q.mu.Unlock()
			q.metrics.latency.Observe(t.Waited.Seconds())
			return t, false
		}
		if q.phase != running {
			q.mu.Unlock()
			return t, true
		}
		q.work.Wait()
	}
}

// takeLocked returns the next key, if there is one. q.mu must be held.
func (q *queue[T]) takeLocked(now int64) (t Taken[T], ok bool) {
	if q.phase == running {
		q.promote(now)
	}
	e := q.next(now)
	if e == nil {
		return t, false
	}
	waited := time.Duration(q.markInFlight(e, now))
	return Taken[T]{Key: e.key, Priority: e.priority, Waited: waited, causes: e.causes.takeAll(), entry: e}, true
}

// next chooses the entry to return: normally the first one of the highest
// priority, but from time to time the oldest one. A fair queue may then prefer
// another entry of the same priority.
func (q *queue[T]) next(now int64) *entry[T] {
	oldest := q.byAge.firstIdle()
	if oldest == nil {
		return nil
	}
	e := q.levels.firstIdle()
	if q.tenant != nil {
		oldest = q.oldestBelow(e)
	}
	if e != oldest {
		q.skippedOldest++
		if q.skippedOldest >= ageShare && now-oldest.readySince >= int64(ageAfter) {
			e = oldest
		}
	}
	if e == oldest {
		q.skippedOldest = 0
	}
	return e.level.ready.choose(e, now)
}

// markInFlight changes an entry from ready to in flight and returns how long it
// waited.
func (q *queue[T]) markInFlight(e *entry[T], now int64) (waited int64) {
	e.level.ready.take(e)
	q.byAge.remove(e)
	e.level.depth.Dec()
	q.dropIfEmpty(e.level)
	q.nReady--
	e.state, e.level = notQueued, nil
	e.inFlight, e.startedAt = true, now
	q.inFlight.pushBack(e)
	q.noteProgress()
	q.scheduleTimer(now)
	return now - e.readySince
}

// Done marks a key as processed. If the key was added again in the meantime, it
// is now available to Get. Done does nothing for a key that no worker has.
func (q *queue[T]) Done(item T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finishLocked(q.entries[item])
}

// Finish is Done for the result of Take. It saves the lookup.
func (q *queue[T]) Finish(t Taken[T]) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finishLocked(t.entry)
}

// finishLocked implements Done. q.mu must be held.
func (q *queue[T]) finishLocked(e *entry[T]) {
	if e == nil || !e.inFlight {
		return
	}
	now := q.now()
	q.metrics.work.Observe(seconds(now - e.startedAt))
	q.inFlight.remove(e)
	e.inFlight = false
	switch e.state {
	case ready:
		q.work.Signal()
	case notQueued:
		q.deleteEntry(e)
	}
	q.noteProgress()
	if q.phase == stopped {
		q.updateRunningMetrics(now)
	}
}

// noteProgress must be called with q.mu held.
func (q *queue[T]) noteProgress() {
	q.progress++
	if q.phase == draining {
		q.drained.Broadcast()
	}
}

// Forget resets the rate limiter for a key.
func (q *queue[T]) Forget(item T) { q.limiter.Forget(item) }

// NumRequeues returns how often the key was added with a rate limit since the
// last Forget.
func (q *queue[T]) NumRequeues(item T) int { return q.limiter.NumRequeues(item) }

// Len returns the number of ready keys, including those that a worker is still
// processing. Delayed keys are not counted.
func (q *queue[T]) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.nReady
}

func (q *queue[T]) newEntry(item T) *entry[T] {
	e := &entry[T]{key: item}
	q.entries[item] = e
	q.peakEntries = max(q.peakEntries, len(q.entries))
	return e
}

// deleteEntry removes an entry that is neither queued nor in flight.
func (q *queue[T]) deleteEntry(e *entry[T]) {
	delete(q.entries, e.key)
	if q.peakEntries > shrinkAbove && len(q.entries) < q.peakEntries/shrinkRatio {
		q.entries, q.peakEntries = maps.Collect(maps.All(q.entries)), len(q.entries) // a clone would be as large
		q.delayed = append(delayHeap[T](nil), q.delayed...)
	}
}

func seconds(nanos int64) float64 { return time.Duration(nanos).Seconds() }
