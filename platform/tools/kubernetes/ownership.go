package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

const (
	// ownerAnnotation holds an ownership as JSON. Only the operator writes it. It is an annotation because helm upgrade
	// does not update resource definitions, so the API server may drop new status fields.
	ownerAnnotation = group + "/owner"
	// adoptAnnotation names the UID of an existing object that the user hands over to the resource.
	adoptAnnotation = group + "/adopt"
	// instanceAnnotation names the operator that the user has chosen for the resource.
	instanceAnnotation = group + "/instance"
)

// ownership records which operator manages a resource, and which object in Weir the resource owns (ADR 116).
type ownership struct {
	Instance  string `json:"instance"`
	Resource  string `json:"resource,omitempty"`  // the UID of the resource, which differs in a copy
	Cluster   string `json:"cluster,omitempty"`   // the ID of the Weir cluster that has the object
	Namespace string `json:"namespace,omitempty"` // of Weir
	UID       string `json:"uid,omitempty"`
	// Successor is the UID of a backfill, which the pipeline has after the cutover.
	Successor string `json:"successor,omitempty"`
	// Origin identifies the pipeline through backfills that the operator has not seen, such as when it follows a changed view.
	Origin string `json:"origin,omitempty"`
	// Pending is set before the spec is applied and cleared when the result is recorded.
	Pending bool `json:"pending,omitempty"`
	// Unproven is set if the resource predates ownership records and was claimed before its object could be checked.
	Unproven bool `json:"unproven,omitempty"`

	Spec     string `json:"spec,omitempty"`     // the digest of the spec that was applied last
	Revision uint64 `json:"revision,omitempty"` // the pipeline revision that Spec created
	Backfill bool   `json:"backfill,omitempty"` // Spec takes effect at the cutover to Successor
	Dropped  bool   `json:"dropped,omitempty"`  // spec.allowDroppedState has been used since it was set
}

func (r *resource) ownerRecord() string {
	return cmp.Or(r.Metadata.Annotations[ownerAnnotation], r.Status.Owner)
}

// ownership returns the zero value if the record is missing or invalid, which proves nothing.
func (r *resource) ownership() (own ownership) {
	if json.Unmarshal([]byte(r.ownerRecord()), &own) != nil {
		return ownership{}
	}
	return own
}

// rank orders the resources that have proof for one object: the original precedes its copies.
func (r *resource) rank() int {
	if r.ownership().Resource == r.Metadata.UID {
		return 0
	}
	return 1
}

// predatesOwnership reports whether an operator without ownership records has reported the resource as deployed.
func (r *resource) predatesOwnership() bool {
	if r.ownerRecord() != "" {
		return r.ownership().Unproven
	}
	return slices.Contains(r.Metadata.Finalizers, finalizer) && r.Status.ObservedGeneration > 0 && r.Status.State != stateRefused && r.Status.State != stateWaiting
}

// record stores an ownership and adds the finalizer. A claim is conditional on the version of the resource, so only one
// of several operators succeeds.
func (a *API) record(ctx context.Context, r *resource, own ownership) error {
	text, err := json.Marshal(own)
	if err != nil {
		return err
	}
	finalized := r.deleted() || slices.Contains(r.Metadata.Finalizers, finalizer)
	if finalized && r.Metadata.Annotations[ownerAnnotation] == string(text) {
		return nil
	}
	fields := map[string]any{"annotations": map[string]string{ownerAnnotation: string(text)}}
	if !finalized {
		fields["finalizers"] = append(slices.Clone(r.Metadata.Finalizers), finalizer)
	}
	if !finalized || r.ownership().Instance != own.Instance {
		fields["resourceVersion"] = r.Metadata.ResourceVersion
	}
	return a.patchMetadata(ctx, r, fields)
}

// prove reports whether the resource owns the object that has its name, and updates the ownership if it does.
func (p *pass) prove(ctx context.Context, t *task) (owned bool, err error) {
	o, own := t.object, &t.own
	switch {
	case o.uid == own.UID:
		owned = true
	case o.uid == own.Successor, o.origin != "" && own.Cluster == p.cluster && (o.origin == own.Origin || o.origin == own.UID):
		owned, own.Revision, own.Backfill = true, o.revision, false
	case o.uid == t.Metadata.Annotations[adoptAnnotation]:
		owned, *own = true, ownership{Instance: own.Instance}
		t.Status.ObservedGeneration = 0 // the whole spec takes effect, as after an edit
	case own.Pending && own.Cluster == p.cluster, own.UID != "" && own.Cluster != p.cluster:
		// The operator stopped before it recorded the UID, or a backup was restored, which assigns new UIDs.
		if owned, err = t.kind.matches(ctx, t); owned {
			own.Spec, own.Revision, own.Pending, own.Backfill = t.Spec.digest(), o.revision, false, false
		}
	case t.predatesOwnership():
		owned, err = t.kind.inherit(ctx, t)
	}
	if owned {
		own.Resource, own.Cluster, own.Namespace, own.UID, own.Successor = t.Metadata.UID, p.cluster, t.namespace, o.uid, o.successor
		own.Origin = o.origin
	}
	return owned, err
}

// observe describes a resource that does not own the object with its name. Such a resource changes nothing.
func observe(ctx context.Context, t *task) (outcome, error) {
	hint := fmt.Sprintf("%s already exists in Weir namespace %s and does not belong to this resource; to let the resource change and delete it, add the annotation %s=%s",
		t.name, t.namespace, adoptAnnotation, t.object.uid)
	same, err := t.kind.matches(ctx, t)
	if err != nil || !same {
		return outcome{state: stateConflict, message: hint}, err
	}
	o, err := t.kind.describe(ctx, t)
	o.message = hint
	return o, err
}
