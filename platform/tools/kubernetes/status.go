package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The states that the operator reports in addition to those of Weir.
const (
	stateRefused  = "refused"  // the spec was rejected
	stateWaiting  = "waiting"  // the spec could not be applied yet
	stateConflict = "conflict" // the resource does not own the object with its name
	stateMissing  = "missing"  // the object was deleted outside Kubernetes
	stateDeleting = "deleting"
	stateUnknown  = "unknown" // Weir is unreachable
)

type status struct {
	ObservedGeneration int64       `json:"observedGeneration"` // the last generation that was applied or rejected
	State              string      `json:"state"`
	Message            string      `json:"message"`
	Conditions         []condition `json:"conditions"`
	// Owner is a copy of ownerAnnotation that survives kubectl replace. Earlier resource definitions drop it.
	Owner string `json:"owner,omitempty"`
}

type condition struct {
	Type               string    `json:"type"`
	Status             string    `json:"status"`
	Reason             string    `json:"reason"`
	Message            string    `json:"message"`
	ObservedGeneration int64     `json:"observedGeneration"`
	LastTransitionTime time.Time `json:"lastTransitionTime"`
}

// outcome is the result of reconciling a resource.
type outcome struct {
	state, message string
	ready          bool // Weir has what the resource specifies
	busy           bool // the state is about to change
}

// rejection is an error that the operator found in a spec.
func rejection(format string, args ...any) error {
	return connect.NewError(connect.CodeInvalidArgument, fmt.Errorf(format, args...))
}

// rejected reports whether err is a definite answer, so that the request has had no effect.
func rejected(err error) bool {
	switch connect.CodeOf(err) {
	case connect.CodeInvalidArgument, connect.CodeFailedPrecondition, connect.CodePermissionDenied, connect.CodeResourceExhausted,
		connect.CodeNotFound, connect.CodeAlreadyExists:
		return true
	}
	return false
}

// failure describes an attempt to apply a spec that has failed.
func failure(err error) outcome {
	if rejected(err) {
		return outcome{state: stateRefused, message: explain(err)}
	}
	return outcome{state: stateWaiting, message: explain(err)}
}

// explain returns the message of an error, followed by Weir's hint.
func explain(err error) string {
	var e *connect.Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	for _, detail := range e.Details() {
		value, _ := detail.Value() // an unknown type of detail has no hint
		if p, ok := value.(*weirv1.Problem); ok && p.GetHint() != "" {
			return e.Message() + "; " + p.GetHint()
		}
	}
	return e.Message()
}

// report writes the status of a resource if it has changed.
func (a *API) report(ctx context.Context, r *resource, o outcome) error {
	ready := condition{
		Type: "Ready", Status: "False", Reason: conditionReason(o.state), Message: o.message,
		ObservedGeneration: r.Metadata.Generation, LastTransitionTime: time.Now().UTC().Truncate(time.Second),
	}
	next := status{ObservedGeneration: r.Metadata.Generation, State: o.state, Message: o.message, Owner: r.ownerRecord()}
	switch {
	case o.ready:
		ready.Status = "True"
	case o.state == stateUnknown:
		ready.Status, next.ObservedGeneration = "Unknown", r.Status.ObservedGeneration
	case o.state == stateWaiting:
		next.ObservedGeneration = r.Status.ObservedGeneration
	}
	if last := r.Status; len(last.Conditions) > 0 && last.Conditions[0].Status == ready.Status {
		ready.LastTransitionTime = last.Conditions[0].LastTransitionTime
		if last.Conditions[0] == ready && last.ObservedGeneration == next.ObservedGeneration && (last.Owner == "" || last.Owner == next.Owner) {
			return nil
		}
	}
	next.Conditions = []condition{ready}
	return a.do(ctx, http.MethodPatch, r.path()+"/status", mergePatch, map[string]any{"status": next}, nil)
}

// conditionReason converts a state such as rolled-back to the form RolledBack.
func conditionReason(state string) string {
	var reason strings.Builder
	for word := range strings.SplitSeq(state, "-") {
		reason.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return reason.String()
}
