package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/tools/provision"
)

const (
	// idleInterval is the longest time between two passes. A change of a resource starts a pass immediately.
	idleInterval = 10 * time.Second
	// busyInterval replaces idleInterval while a pipeline starts or stops.
	busyInterval = time.Second
)

// retryPolicy spaces out the attempts to apply a spec. Rejected specs are retried too, because the cause is often a
// topic, module or secret that is about to be created.
var retryPolicy = backoff.Policy{Initial: time.Second, Max: 20 * time.Second}

// Reconciler applies the Pipeline and Topic resources of a Kubernetes cluster to Weir.
type Reconciler struct {
	API       *API
	Pipelines weirv1connect.PipelineServiceClient
	Topics    weirv1connect.TopicServiceClient
	System    weirv1connect.SystemServiceClient
	Log       *slog.Logger
	// Instance distinguishes this operator from those of other Weir clusters. It defaults to the cluster's ID.
	Instance   string
	Namespaces Namespaces
	// IgnoreResources leaves only worker autoscaling.
	IgnoreResources bool
	Workers         *provision.Scaler // nil disables worker autoscaling

	cluster string            // the ID of the Weir cluster, as of the last successful request
	retries map[string]*retry // by resource UID
}

// retry is the backoff state of a spec that could not be applied.
type retry struct {
	generation int64
	delays     backoff.Backoff
	due        time.Time
	last       outcome
}

// pass is one reconciliation of all resources.
type pass struct {
	*Reconciler
	unreachable error                // why Weir did not report its ID
	owners      map[string]*resource // by kind, Weir namespace and name
	versions    map[string]string    // of the lists, by path
	earlier     map[string]*retry    // the retries of the previous pass
	wait        time.Duration        // until the next pass
}

// Run reconciles until ctx is canceled.
func (k *Reconciler) Run(ctx context.Context) error {
	logged := ""
	for ctx.Err() == nil {
		p, err := k.reconcileAll(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			k.Log.Warn("failed to reconcile; retrying", "error", err)
		}
		logged = fmt.Sprint(err)
		k.API.awaitChange(ctx, p.versions, p.wait)
	}
	return nil
}

func (k *Reconciler) reconcileAll(ctx context.Context) (*pass, error) {
	p := &pass{Reconciler: k, owners: map[string]*resource{}, versions: map[string]string{}, earlier: k.retries, wait: idleInterval}
	k.retries = map[string]*retry{}
	var errs []error
	if !k.IgnoreResources {
		p.unreachable = k.identify(ctx)
		errs = append(errs, p.unreachable, p.reconcileKind(ctx, &topicKind{api: k.Topics}), p.reconcileKind(ctx, &pipelineKind{api: k.Pipelines}))
	}
	if k.Workers != nil {
		errs = append(errs, k.Workers.Poll(ctx, k.System, k.Pipelines))
	}
	return p, errors.Join(errs...)
}

func (k *Reconciler) identify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	version, err := k.System.GetVersion(ctx, connect.NewRequest(&weirv1.GetVersionRequest{}))
	if err != nil {
		return fmt.Errorf("cannot reach Weir: %w", err)
	}
	if version.Msg.GetClusterId() == "" {
		return errors.New("the Weir cluster has not been initialized yet")
	}
	k.cluster = version.Msg.GetClusterId()
	return nil
}

func (p *pass) reconcileKind(ctx context.Context, of kind) error {
	var list struct {
		Metadata struct{ ResourceVersion string }
		Items    []*resource
	}
	path := listPath(of.plural())
	if err := p.API.do(ctx, http.MethodGet, path, "", nil, &list); isStatus(err, http.StatusNotFound) {
		return fmt.Errorf("the definition of %s.%s is not installed; apply the chart's crds directory", of.plural(), group)
	} else if err != nil {
		return fmt.Errorf("list %s: %w", of.plural(), err)
	}
	p.versions[path] = list.Metadata.ResourceVersion
	// If several resources have proof for one object, the first one owns it.
	slices.SortFunc(list.Items, func(a, b *resource) int {
		return cmp.Or(a.rank()-b.rank(), a.Metadata.CreationTimestamp.Compare(b.Metadata.CreationTimestamp), strings.Compare(a.path(), b.path()))
	})
	var errs []error
	for _, r := range list.Items {
		r.plural = of.plural()
		if !p.manages(r) {
			continue
		}
		if err := p.reconcile(ctx, &task{resource: r, kind: of, own: r.ownership()}); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r, err))
		}
	}
	return errors.Join(errs...)
}

// manages reports whether this operator is responsible for a resource, or may claim it.
func (p *pass) manages(r *resource) bool {
	if instance := cmp.Or(r.Metadata.Annotations[instanceAnnotation], r.ownership().Instance); instance != "" {
		return instance == p.Instance || instance == p.cluster
	}
	return p.unreachable == nil && p.Namespaces.mapped(r.Metadata.Namespace) != ""
}

// errUnclaimed is returned for a resource that probably belongs to another Weir cluster with an older operator.
var errUnclaimed = errors.New("an earlier version deployed the resource, but not to this Weir cluster")

func (p *pass) reconcile(ctx context.Context, t *task) error {
	o := outcome{state: stateUnknown}
	var err error
	if p.unreachable != nil {
		o.message = p.unreachable.Error()
	} else {
		limited, cancel := context.WithTimeout(ctx, t.kind.timeout())
		defer cancel()
		o, err = p.converge(limited, t)
	}
	switch {
	case errors.Is(err, errUnclaimed):
		return fmt.Errorf("%w; to deploy it here, add the annotation %s=%s", err, instanceAnnotation, t.own.Instance)
	case isStatus(err, http.StatusConflict):
		return nil // the resource has changed, which starts another pass
	case err != nil && t.deleted():
		o = outcome{state: stateDeleting, message: explain(err)}
	case err != nil:
		o = outcome{state: stateWaiting, message: explain(err)}
	}
	if o.busy {
		p.wait = min(p.wait, busyInterval)
	}
	if o.state == "" || t.ownerRecord() == "" {
		return err // it is gone, or not claimed
	}
	return errors.Join(err, p.API.report(ctx, t.resource, o))
}

// withBackoff calls attempt unless an attempt for the same generation has failed recently.
func (p *pass) withBackoff(t *task, attempt func() error) (last outcome, failed bool) {
	r := p.earlier[t.Metadata.UID]
	if r == nil || r.generation != t.Metadata.Generation {
		r = &retry{generation: t.Metadata.Generation, delays: retryPolicy.Start()}
	}
	if !time.Now().Before(r.due) {
		err := attempt()
		if err == nil {
			return outcome{}, false
		}
		if next := failure(err); next != r.last {
			r.last = next
			p.Log.Warn("cannot apply the resource; retrying", "resource", t.String(), "error", next.message)
		}
		r.due = time.Now().Add(r.delays.Next())
	}
	p.retries[t.Metadata.UID] = r
	p.wait = min(p.wait, max(time.Until(r.due), busyInterval))
	return r.last, true
}
