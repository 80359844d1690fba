// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/denial"
)

// Labels of the leases.
const (
	operatorLabel = "shards.wherry.dev/operator" // the LeaderElectionID
	countLabel    = "shards.wherry.dev/count"    // the number of shards
	shardLabel    = "shards.wherry.dev/shard"    // the number of the shard; leases of replicas do not have it
)

// leases gives access to the leases of an operator. One goroutine may call
// survey while others call renew.
type leases struct {
	client      client.Client
	namespace   string
	operator    string
	count       int
	replica     string // identity of this replica
	leaseName   string // of this replica
	lasts       time.Duration
	renewed     atomic.Pointer[renewal] // the last one of this replica's lease
	seen        map[string]sighting     // by name
	unsupported bool                    // the API server does not filter by shard
}

// renewal is a successful renewal of the lease of this replica.
type renewal struct {
	uid  types.UID
	sent time.Time
}

// sighting is when this process first saw a renewal of a lease.
type sighting struct {
	holder  string
	renewed time.Time // according to the holder's clock
	at      time.Time
}

// next returns the sighting of a lease that was just read.
func (s sighting) next(lease *coordinationv1.Lease) sighting {
	now := sighting{ptr.Deref(lease.Spec.HolderIdentity, ""), ptr.Deref(lease.Spec.RenewTime, metav1.MicroTime{}).Time, time.Now()}
	if s.holder == now.holder && s.renewed.Equal(now.renewed) {
		return s
	}
	return now
}

// end returns when the lease expires. As in leader election, only the local
// clock counts, and only from when the lease was last seen to change.
func (s sighting) end(lease *coordinationv1.Lease) time.Time {
	return s.at.Add(time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second)
}

// seconds rounds up, so that others never wait less than this process assumes.
func seconds(d time.Duration) int32 { return int32((d + time.Second - 1) / time.Second) }

// newLeaseClient returns a client that can only be used for leases.
func newLeaseClient(config *rest.Config, timeout time.Duration) (client.Client, error) {
	config = rest.CopyConfig(config)
	config.RateLimiter, config.QPS = nil, -1 // renewals must not wait for other requests
	config.Timeout = timeout
	scheme, mapper := runtime.NewScheme(), meta.NewDefaultRESTMapper(nil)
	if err := coordinationv1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	mapper.Add(coordinationv1.SchemeGroupVersion.WithKind("Lease"), meta.RESTScopeNamespace)
	return client.New(config, client.Options{Scheme: scheme, Mapper: mapper})
}

func (l *leases) labels() map[string]string {
	return map[string]string{operatorLabel: l.operator, countLabel: strconv.Itoa(l.count)}
}

// renew renews the lease of this replica, or creates it.
func (l *leases) renew(ctx context.Context) error {
	sent := time.Now()
	made := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: l.namespace, Name: l.leaseName, Labels: l.labels()},
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &l.replica, RenewTime: &metav1.MicroTime{Time: sent},
			LeaseDurationSeconds: new(seconds(l.lasts)),
		},
	}
	err := l.client.Patch(ctx, made, client.MergeFrom(&coordinationv1.Lease{}))
	if apierrors.IsNotFound(err) {
		err = l.client.Create(ctx, made)
	}
	if err != nil {
		return fmt.Errorf("renew the lease of this replica: %w", err)
	}
	l.renewed.Store(&renewal{made.UID, sent})
	return nil
}

// release deletes the lease of this replica.
func (l *leases) release(ctx context.Context) error {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: l.namespace, Name: l.leaseName}}
	return denial.IgnoreGone(l.client.Delete(ctx, lease))
}

// survey is what the leases say about all replicas.
type survey struct {
	began    time.Time // before the leases were read
	replicas []string  // the identities of those that run shards
	holders  []string  // the replica that has each shard, "" if none
	// conflict is a replica that divides the objects into another number of
	// shards, if this one must wait for it.
	conflict string
	leader   string              // a replica without shards, if this one must wait for it
	own      types.UID           // of the lease of this replica; empty if it has none
	expires  time.Time           // when to read the leases again at the latest, because one may have expired
	seen     map[string]sighting // by the name of the lease
}

// admits reports whether this replica may run shards.
func (s *survey) admits() bool { return s.own != "" && s.conflict == "" && s.leader == "" }

// list returns the leases of all replicas and shards.
func (l *leases) list(ctx context.Context) (*coordinationv1.LeaseList, error) {
	var list coordinationv1.LeaseList
	everything := fmt.Sprintf("shardRange(%s, '%s', '%s')", byUID, firstHash(0, 1), firstHash(1, 1))
	err := l.client.List(ctx, &list, client.InNamespace(l.namespace), client.MatchingLabels{operatorLabel: l.operator},
		&client.ListOptions{Raw: &metav1.ListOptions{ShardSelector: everything}})
	if err != nil {
		return nil, fmt.Errorf("list the leases: %w", err)
	}
	return &list, nil
}

// survey reads all leases. It deletes those that have expired, so that others
// can take over at once.
func (l *leases) survey(ctx context.Context) (*survey, error) {
	list, err := l.list(ctx)
	if err != nil {
		return nil, err
	}
	l.unsupported = list.ShardInfo == nil
	var own types.UID
	var valid, expired []*coordinationv1.Lease
	expires := time.Now().Add(l.lasts)
	seen := map[string]sighting{}
	for i := range list.Items {
		lease := &list.Items[i]
		s := l.seen[lease.Name].next(lease)
		seen[lease.Name] = s
		end := s.end(lease)
		switch {
		case s.holder == "": // released
		case lease.Name == l.leaseName:
			valid, own = append(valid, lease), lease.UID
		case time.Now().Before(end):
			valid = append(valid, lease)
			if end.Before(expires) {
				expires = end
			}
		default:
			expired = append(expired, lease)
		}
	}
	l.seen = seen
	renewed, err := l.remove(ctx, expired)
	if err != nil {
		return nil, err
	}
	found := l.evaluate(append(valid, renewed...))
	found.seen, found.expires, found.own = seen, expires, own
	return found, nil
}

// remove deletes leases, all at once because the server may be slow. It returns
// those that were just renewed or taken over.
func (l *leases) remove(ctx context.Context, expired []*coordinationv1.Lease) (renewed []*coordinationv1.Lease, _ error) {
	var requests sync.WaitGroup
	errs := make([]error, len(expired))
	for i, lease := range expired {
		requests.Go(func() {
			errs[i] = l.client.Delete(ctx, lease, client.Preconditions{UID: &lease.UID, ResourceVersion: &lease.ResourceVersion})
		})
	}
	requests.Wait()
	for i, err := range errs {
		if apierrors.IsConflict(err) {
			renewed = append(renewed, expired[i])
		} else if denial.IgnoreGone(err) != nil {
			return nil, fmt.Errorf("delete the expired lease %s: %w", expired[i].Name, err)
		}
	}
	return renewed, nil
}

// evaluate returns what the valid leases say.
//
// If replicas have different numbers of shards, as during an update, those go on
// that are older than all with another number. Creation times are in seconds. Of
// two replicas from the same second, both wait until one has stopped: the first
// may have started shards before it saw the second.
func (l *leases) evaluate(valid []*coordinationv1.Lease) *survey {
	count := strconv.Itoa(l.count)
	var other *coordinationv1.Lease // of the oldest replica with another number
	for _, lease := range valid {
		if lease.Labels[countLabel] != count && lease.Labels[shardLabel] == "" && (other == nil || lease.CreationTimestamp.Before(&other.CreationTimestamp)) {
			other = lease
		}
	}
	s := &survey{holders: make([]string, l.count)}
	for _, lease := range valid {
		holder, number := holderOf(lease), lease.Labels[shardLabel]
		switch {
		case lease.Labels[countLabel] != count:
			if number != "" {
				s.conflict = holder
			}
		case number != "":
			if shard, err := strconv.Atoi(number); err == nil && shard >= 0 && shard < l.count {
				s.holders[shard] = holder
			}
		case other == nil || lease.CreationTimestamp.Before(&other.CreationTimestamp):
			s.replicas = append(s.replicas, holder)
		case holder == l.replica:
			s.conflict = holderOf(other)
		}
	}
	return s
}

// holderOf returns the replica that has a lease.
func holderOf(lease *coordinationv1.Lease) string {
	replica, _, _ := strings.Cut(*lease.Spec.HolderIdentity, "/") // see replica.start
	return replica
}
