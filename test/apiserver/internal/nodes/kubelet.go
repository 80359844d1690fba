// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/kubernetes/pkg/controller"
	nodeutil "k8s.io/kubernetes/pkg/controller/util/node"
)

const (
	byAddress = "address"
	byAwaited = "awaited"
)

// Kubelets simulates the kubelet of every node there is. Make it with New.
type Kubelets struct {
	kubelet kubernetes.Interface // writes what a kubelet reports
	manager kubernetes.Interface // writes what kube-controller-manager does about nodes that do not answer
	pods    cache.SharedIndexInformer
	nodes   cache.SharedIndexInformer
	queue   workqueue.TypedRateLimitingInterface[cache.ObjectName] // nodes are those without a namespace
	last    atomic.Uint32                                          // the address that was given out last
	events  record.EventRecorder                                   // set by Run
	history *nodeHistory
}

// New makes the kubelets. The clients should bear the names of kubelet and kube-controller-manager. The caller starts the
// informers.
func New(kubelet, manager kubernetes.Interface, shared informers.SharedInformerFactory) (*Kubelets, error) {
	k := &Kubelets{
		kubelet: kubelet, manager: manager, history: &nodeHistory{last: map[string]*core.Node{}},
		pods: shared.Core().V1().Pods().Informer(), nodes: shared.Core().V1().Nodes().Informer(),
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[cache.ObjectName](5*time.Millisecond, time.Second)),
	}
	_, podErr := k.pods.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    k.enqueue,
		UpdateFunc: func(_, o any) { k.enqueue(o) },
	})
	_, nodeErr := k.nodes.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { k.enqueue(o); k.enqueuePods(o) },
		UpdateFunc: func(old, o any) {
			k.enqueue(o)
			if was, is := old.(*core.Node), o.(*core.Node); was.Annotations[Annotation] != is.Annotations[Annotation] || address(was) != address(is) ||
				outOfService(was) != outOfService(is) {
				k.enqueuePods(o)
			}
		},
		DeleteFunc: func(o any) { k.enqueue(o); k.enqueuePods(o) },
	})
	v1 := shared.Core().V1()
	for _, needed := range []cache.SharedIndexInformer{v1.Secrets().Informer(), v1.ConfigMaps().Informer(), v1.PersistentVolumeClaims().Informer()} {
		if _, err := needed.AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { k.enqueueIndexed(byAwaited, o) },
			UpdateFunc: func(_, o any) { k.enqueueIndexed(byAwaited, o) },
		}); err != nil {
			return nil, err
		}
	}
	return k, errors.Join(podErr, nodeErr, controller.AddPodNodeNameIndexer(k.pods),
		k.pods.AddIndexers(cache.Indexers{byAddress: func(o any) ([]string, error) { return []string{o.(*core.Pod).Status.PodIP}, nil }}),
		k.pods.AddIndexers(cache.Indexers{byAwaited: func(o any) ([]string, error) { return awaited(o.(*core.Pod)), nil }}),
		k.nodes.AddIndexers(cache.Indexers{byAddress: func(o any) ([]string, error) { return []string{address(o.(*core.Node))}, nil }}))
}

func (k *Kubelets) enqueue(o any) {
	if pod, ok := o.(*core.Pod); ok && pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil {
		return
	}
	if name, err := cache.DeletionHandlingObjectToName(o); err == nil {
		k.queue.Add(name)
	}
}

// enqueuePods adds all pods of a node to the queue.
func (k *Kubelets) enqueuePods(o any) { k.enqueueIndexed(controller.PodNodeNameKeyIndex, o) }

// enqueueIndexed adds the pods to the queue that an index has under the key of an object.
func (k *Kubelets) enqueueIndexed(index string, o any) {
	name, err := cache.DeletionHandlingObjectToName(o)
	if err != nil {
		return
	}
	pods, _ := k.pods.GetIndexer().ByIndex(index, name.String()) // the index is there since New
	for _, pod := range pods {
		k.enqueue(pod)
	}
}

// Run simulates until the context ends, so many pods at a time.
func (k *Kubelets) Run(ctx context.Context, workers int) {
	var running sync.WaitGroup
	defer running.Wait()
	defer k.queue.ShutDown()
	events := record.NewBroadcaster(record.WithContext(ctx))
	defer events.Shutdown()
	events.StartRecordingToSink(&typed.EventSinkImpl{Interface: k.kubelet.CoreV1().Events("")})
	k.events = events.NewRecorder(scheme.Scheme, core.EventSource{Component: "kubelet"})
	if !cache.WaitForCacheSync(ctx.Done(), k.pods.HasSynced, k.nodes.HasSynced) {
		return
	}
	for range workers {
		running.Go(func() {
			for {
				name, quit := k.queue.Get()
				if quit {
					return
				}
				k.handle(ctx, name)
				k.queue.Done(name)
			}
		})
	}
	<-ctx.Done()
}

// handle brings the status of a pod or node up to date.
func (k *Kubelets) handle(ctx context.Context, name cache.ObjectName) {
	sync, store := k.syncPod, k.pods.GetStore()
	if name.Namespace == "" {
		sync, store = k.syncNode, k.nodes.GetStore()
	}
	o, exists, _ := store.GetByKey(name.String()) // it has no error to return
	if !exists {
		k.history.forget(name.String())
		k.queue.Forget(name)
		return
	}
	again, err := sync(ctx, o)
	switch {
	case err != nil && !isGone(err) && ctx.Err() == nil:
		if !apierrors.IsConflict(err) { // else somebody was quicker, and the cached object is outdated
			runtime.HandleErrorWithContext(ctx, err, "cannot report for a simulated node", "object", name)
		}
		k.queue.AddRateLimited(name)
		return
	case again > 0:
		k.queue.AddAfter(name, again)
	}
	k.queue.Forget(name)
}

// isGone reports whether a write has failed because its object does not exist. An admission webhook
// can also answer with NotFound, and only the message tells the two apart.
func isGone(err error) bool {
	return apierrors.IsNotFound(err) && !strings.Contains(err.Error(), "denied the request")
}

// syncNode writes what the node's kubelet would report, and returns when to check again if that is known.
func (k *Kubelets) syncNode(ctx context.Context, o any) (time.Duration, error) {
	old := o.(*core.Node)
	c := clock{now: time.Now()}
	n := old.DeepCopy()
	client := k.kubelet
	wanted, invalid := parseBehaviours(n, unreachable)
	after, gone := wanted[unreachable]
	_, ready := nodeutil.GetNodeCondition(&n.Status, core.NodeReady)
	if gone && after > 0 && ready != nil && ready.Status == core.ConditionUnknown && c.passed(ready.LastTransitionTime, after) {
		gone = false
		delete(n.Annotations, Annotation)
	}
	if !gone && !k.history.follow(n) {
		return 0, nil // the event of our own write is still to come
	}
	switch {
	case gone:
		client = k.manager
		setConditions(&n.Status, core.ConditionUnknown, core.ConditionUnknown, "NodeStatusUnknown", "Kubelet stopped posting node status.", c.timestamp())
	case invalid != nil:
		Register(n, c.timestamp())
		setConditions(&n.Status, core.ConditionFalse, core.ConditionFalse, "InvalidAnnotation", invalid.Error(), c.timestamp())
	default:
		Register(n, c.timestamp())
	}
	if address(n) == "" {
		n.Status.Addresses = append(n.Status.Addresses, core.NodeAddress{Type: core.NodeInternalIP, Address: k.address()}, core.NodeAddress{Type: core.NodeHostName, Address: n.Name})
	}
	if !equality.Semantic.DeepEqual(old.ObjectMeta, n.ObjectMeta) {
		written, err := client.CoreV1().Nodes().Update(ctx, n, metav1.UpdateOptions{})
		if err != nil {
			return 0, err
		}
		n.ObjectMeta = written.ObjectMeta
	}
	if !equality.Semantic.DeepEqual(old.Status, n.Status) {
		var err error
		if n, err = client.CoreV1().Nodes().UpdateStatus(ctx, n, metav1.UpdateOptions{}); err != nil {
			return 0, err
		}
	}
	if !gone {
		k.history.remember(n)
	}
	return c.next, nil
}

// syncPod writes what the kubelet of the pod's node would report, and returns when to check again if that is known.
func (k *Kubelets) syncPod(ctx context.Context, o any) (time.Duration, error) {
	pod := o.(*core.Pod)
	if pod.Spec.NodeName == "" {
		if pod.DeletionTimestamp == nil {
			return 0, nil // it has replaced the pod for which its name was queued
		}
		return 0, k.collect(ctx, pod)
	}
	found, exists, _ := k.nodes.GetStore().GetByKey(pod.Spec.NodeName)
	if !exists {
		return k.removeOrphan(ctx, pod)
	}
	node := found.(*core.Node)
	if wanted, _ := parseBehaviours(node, unreachable); wanted != nil {
		if pod.DeletionTimestamp != nil && outOfService(node) {
			return 0, k.collect(ctx, pod)
		}
		return 0, k.markNotReady(ctx, pod)
	}
	host := address(node)
	if host == "" {
		return 0, nil // the node is being registered; its pods follow
	}
	if admitted, err := k.admit(ctx, pod, node); !admitted {
		return 0, err
	}
	ip := pod.Status.PodIP
	if pod.Spec.HostNetwork {
		ip = host
	} else if ip == "" {
		ip = k.address()
	}
	needs := &references{ctx: ctx, client: k.kubelet.CoreV1(), pod: pod}
	simulation := simulate(pod, needs, time.Now())
	status, stopped := simulation.status(host, ip)
	if needs.failed != nil {
		return 0, needs.failed
	}
	if !equality.Semantic.DeepEqual(&pod.Status, status) {
		if err := updateStatus(ctx, k.kubelet, pod, status); err != nil {
			return 0, err
		}
	}
	for _, w := range simulation.warnings {
		k.events.Event(pod, core.EventTypeWarning, w.reason, w.message)
	}
	if stopped {
		return 0, remove(ctx, k.kubelet, pod)
	}
	return simulation.next, nil
}

func updateStatus(ctx context.Context, c kubernetes.Interface, pod *core.Pod, status *core.PodStatus) error {
	changed := *pod
	changed.Status = *status
	_, err := c.CoreV1().Pods(pod.Namespace).UpdateStatus(ctx, &changed, metav1.UpdateOptions{})
	return err
}

// remove deletes a pod for good, unless there is another of its name already.
func remove(ctx context.Context, c kubernetes.Interface, pod *core.Pod) error {
	return c.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{
		GracePeriodSeconds: new(int64), Preconditions: &metav1.Preconditions{UID: &pod.UID},
	})
}

// address returns an address that no pod or node has. It is in 240.0.0.0/4, which is reserved, so
// that an operator that connects to its pods does not reach a host of an ordinary private network.
func (k *Kubelets) address() string {
	for {
		n := k.last.Add(1)
		ip := netip.AddrFrom4([4]byte{240, 64 | byte(n>>16)&63, byte(n >> 8), byte(n)}).String()
		pods, _ := k.pods.GetIndexer().IndexKeys(byAddress, ip) // the index is there since New
		nodes, _ := k.nodes.GetIndexer().IndexKeys(byAddress, ip)
		if len(pods)+len(nodes) == 0 {
			return ip
		}
	}
}
