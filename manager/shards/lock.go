// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// shardLock is the lock of a shard. It uses what the replica knows from its
// surveys.
type shardLock struct {
	leaderelection.Lock
	identity string
	name     string // of the lease
	replica  *replica
	acquired bool
}

func (l *shardLock) Identity() string { return l.identity }

// Get also returns when the replica first saw the record. The Elector of a new
// owner is younger, and would wait longer than necessary.
func (l *shardLock) Get(ctx context.Context) (*leaderelection.Record, error) {
	r, err := l.Lock.Get(ctx)
	if err == nil {
		if s := l.replica.latest.Load().seen[l.name]; s.holder == r.HolderIdentity && s.renewed.Equal(r.RenewTime) {
			r.SeenAt = s.at
		}
	}
	return r, err
}

var errNotAdmitted = errors.New("this replica has not renewed its own lease or that of the leader in time")

func (l *shardLock) Create(ctx context.Context, r leaderelection.Record) error {
	l.acquired = false
	return l.write(ctx, r, l.Lock.Create)
}

func (l *shardLock) Update(ctx context.Context, r leaderelection.Record) error {
	if r.HolderIdentity == "" {
		return l.Lock.Update(ctx, r)
	}
	l.acquired = l.acquired && !r.AcquireTime.Equal(r.RenewTime)
	return l.write(ctx, r, l.Lock.Update)
}

// write extends the lease only as far as a leader without shards must wait. It
// acquires the lease only as long as other replicas wait for this one. After
// that, they may have divided the objects into another number of shards. The
// lease can be free then, although the shard overlaps with theirs.
func (l *shardLock) write(ctx context.Context, r leaderelection.Record, send func(context.Context, leaderelection.Record) error) error {
	left := func() time.Duration { return time.Until(l.replica.admittedUntil()) }
	if time.Now().After(l.replica.leader.coversUntil()) || !l.acquired && left() <= 0 {
		return errNotAdmitted
	}
	if l.acquired {
		return send(ctx, r)
	}
	var guard sync.WaitGroup
	defer guard.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	guard.Go(func() { // not a deadline, because renewals move it while a slow server answers
		for left() > 0 && sleep(ctx, left()) {
		}
		cancel()
	})
	err := send(ctx, r)
	if l.acquired = err == nil; l.acquired {
		l.replica.status.acquired.Store(l.name, time.Now())
	}
	return err
}

// admittedUntil returns how long replicas with another number of shards wait for
// this one, even if it does not renew its lease again. They delete that lease
// before they go on, so a survey holds for as long as the UID is the same.
func (r *replica) admittedUntil() time.Time {
	found, last := r.latest.Load(), r.leases.renewed.Load()
	if last == nil || !found.admits() || found.own != last.uid {
		return time.Time{}
	}
	return last.sent.Add(r.leases.lasts)
}

// sleep returns false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
