package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// kind is the part of reconciliation that differs between pipelines and topics. A value serves one pass.
type kind interface {
	plural() string
	// timeout limits the work on one resource in one pass.
	timeout() time.Duration
	// target returns the Weir namespace and the name that the resource asks for.
	target(t *task) (namespace, name string)
	// find returns the object with the resource's name, or nil. Unless fresh is set, it may use an earlier response.
	find(ctx context.Context, t *task, fresh bool) (*object, error)
	// matches reports whether applying the spec would leave the object unchanged.
	matches(ctx context.Context, t *task) (bool, error)
	// inherit reports whether an operator without ownership records created the object for the resource.
	inherit(ctx context.Context, t *task) (bool, error)
	// validate checks the spec without changing anything.
	validate(ctx context.Context, t *task) error
	// apply creates or updates the object, and stores the result in t.own.
	apply(ctx context.Context, t *task) error
	// control starts or stops the object. It is called once for each edit, so later commands of a user stay in effect.
	control(ctx context.Context, t *task) error
	describe(ctx context.Context, t *task) (outcome, error)
	// remove takes the next step to delete the object, if the deletion policy asks for that.
	remove(ctx context.Context, t *task) (done bool, err error)
}

// object is a pipeline or topic in Weir.
type object struct {
	uid       string
	successor string // the UID of a backfill in progress
	origin    string // see weirv1.Pipeline
	revision  uint64
	created   time.Time

	pipeline, backfill *weirv1.Pipeline
	topic              *weirv1.Topic
}

// task is the reconciliation of one resource.
type task struct {
	*resource
	kind            kind
	own             ownership
	namespace, name string  // in Weir
	object          *object // nil if the name is unused
}

// errReplaced is returned if another client creates or deletes the object while the operator works on it.
var errReplaced = errors.New("another client created or deleted the object concurrently")

// converge takes the next step that makes Weir match a resource. The outcome is empty once the resource is released.
func (p *pass) converge(ctx context.Context, t *task) (outcome, error) {
	t.own.Instance = cmp.Or(p.Instance, p.cluster)
	if err := p.locate(t); err != nil {
		return p.decline(ctx, t, failure(err))
	}
	key := t.plural + "/" + t.namespace + "/" + t.name
	if other := p.owners[key]; other != nil {
		return p.decline(ctx, t, outcome{state: stateConflict, message: fmt.Sprintf("%s in Weir namespace %s belongs to the resource %s", t.name, t.namespace, other)})
	}
	var err error
	if t.object, err = t.kind.find(ctx, t, t.deleted() || t.changed()); err != nil {
		return outcome{}, err
	}
	owned := false
	if t.object != nil {
		if owned, err = p.prove(ctx, t); err != nil {
			return outcome{}, err
		}
	}
	if owned {
		p.owners[key] = t.resource
	}
	switch {
	case t.deleted():
		return p.finalize(ctx, t, owned)
	case t.object == nil && t.predatesOwnership() && t.Metadata.Annotations[instanceAnnotation] == "":
		return outcome{}, errUnclaimed
	}
	t.own.Unproven, t.own.Dropped = false, t.own.Dropped && t.Spec.AllowDroppedState
	if err := p.API.record(ctx, t.resource, t.own); err != nil {
		return outcome{}, err
	}
	if t.object != nil && !owned {
		return observe(ctx, t)
	}
	o, err := p.update(ctx, t)
	if t.object != nil && t.object.uid == t.own.UID {
		p.owners[key] = t.resource
	}
	return o, err
}

// locate determines the Weir namespace and name of the resource's object.
func (p *pass) locate(t *task) (err error) {
	requested, name := t.kind.target(t)
	t.name = name
	if t.namespace, err = p.Namespaces.resolve(t.Metadata.Namespace, requested); err != nil {
		return err
	}
	if t.predatesOwnership() && requested != t.namespace {
		t.own.Namespace = requested
	}
	if was := t.own.Namespace; was != "" && was != t.namespace {
		return rejection("%s was deployed to Weir namespace %s and cannot move to %s; restore the namespace or its mapping, or delete the resource and create it again", name, was, t.namespace)
	}
	return nil
}

// decline reports why the operator does not act on a resource. Deleting such a resource has no effect on Weir.
func (p *pass) decline(ctx context.Context, t *task, why outcome) (outcome, error) {
	if t.deleted() {
		return outcome{}, p.API.release(ctx, t.resource)
	}
	t.own.Unproven = t.predatesOwnership()
	return why, p.API.record(ctx, t.resource, t.own)
}

func (p *pass) finalize(ctx context.Context, t *task, owned bool) (outcome, error) {
	if owned {
		if err := p.API.record(ctx, t.resource, t.own); err != nil {
			return outcome{}, err
		}
		if done, err := t.kind.remove(ctx, t); err != nil || !done {
			return outcome{state: stateDeleting, busy: true}, err
		}
	}
	return outcome{}, p.API.release(ctx, t.resource)
}

// update applies a spec that has changed to an object that the resource owns or may create.
func (p *pass) update(ctx context.Context, t *task) (outcome, error) {
	var last outcome
	failed := false
	if t.own.Spec != t.Spec.digest() || t.own.Cluster != p.cluster {
		last, failed = p.withBackoff(t, func() error { return p.apply(ctx, t) })
	}
	if failed && last.state == stateWaiting {
		return last, nil
	}
	if t.object != nil && t.object.uid == t.own.UID && t.changed() {
		if err := t.kind.control(ctx, t); err != nil {
			return outcome{}, err
		}
	}
	switch {
	case failed:
		return last, nil
	case t.object == nil:
		return outcome{state: stateMissing, message: t.name + " was deleted outside Kubernetes; change the spec to create it again"}, nil
	}
	return t.kind.describe(ctx, t)
}

// apply records its intent first, so that the object is recognized if the operator stops before it records the UID.
func (p *pass) apply(ctx context.Context, t *task) error {
	if err := t.kind.validate(ctx, t); err != nil {
		return err
	}
	now, err := t.kind.find(ctx, t, true)
	if err != nil {
		return err
	}
	if (now == nil) != (t.object == nil) || now != nil && now.uid != t.object.uid {
		return errReplaced
	}
	if t.object = now; now == nil {
		t.own = ownership{Instance: t.own.Instance, Resource: t.Metadata.UID, Cluster: p.cluster}
	}
	t.own.Pending = true
	if err := p.API.record(ctx, t.resource, t.own); err != nil {
		return err
	}
	err = t.kind.apply(ctx, t)
	if err == nil {
		t.own.Namespace, t.own.Spec = t.namespace, t.Spec.digest()
	}
	t.own.Pending = err != nil && !rejected(err) && !errors.Is(err, errReplaced)
	if err := cmp.Or(p.API.record(ctx, t.resource, t.own), err); err != nil {
		return err
	}
	t.object, err = t.kind.find(ctx, t, true)
	return err
}
