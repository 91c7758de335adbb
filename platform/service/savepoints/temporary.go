package savepoints

import (
	"context"
	"errors"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// shadowLabel starts the label of a savepoint that is deleted when its shadow run ends. The ID of the run follows.
const shadowLabel = "temporary, for shadow run "

// VerificationLabel is the label of a savepoint that is deleted when the verification of its pipeline ends.
const VerificationLabel = "temporary, for weir pipeline verify"

// ShadowRun returns the ID of the shadow run that owns the savepoint with a label.
func ShadowRun(label string) (id string, ok bool) { return strings.CutPrefix(label, shadowLabel) }

// CreateForShadowRun creates a savepoint that a shadow run owns.
func (s *Service) CreateForShadowRun(ctx context.Context, p *catalog.Pipeline, id string) (*weirv1.CreateSavepointResponse, error) {
	return s.create(ctx, &weirv1.CreateSavepointRequest{Namespace: p.Namespace, Pipeline: p.Name, Label: shadowLabel + id})
}

// DeleteTemporary deletes the savepoints of verifications and shadow runs for which unused returns true. It logs failures,
// because the caller sweeps again later.
func (s *Service) DeleteTemporary(ctx context.Context, unused func(*catalog.Savepoint) bool) {
	for sp := range s.options.Node.View().Savepoints() {
		if _, ofShadowRun := ShadowRun(sp.Label); !ofShadowRun && sp.Label != VerificationLabel || !unused(sp) {
			continue
		}
		_, err := s.Delete(ctx, &weirv1.DeleteSavepointRequest{Namespace: sp.Namespace, Id: sp.ID})
		if err != nil && !errors.Is(err, catalog.ErrNotFound) && ctx.Err() == nil {
			s.options.Log.Warn("failed to delete a temporary savepoint; retrying", "savepoint", sp.ID, "label", sp.Label, "error", err)
		}
	}
}

// checkLabel rejects a user's label that would get the savepoint deleted.
func checkLabel(label string) error {
	if label == VerificationLabel {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "the label %q is reserved", label), "choose another label")
	}
	if _, reserved := ShadowRun(label); reserved {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "labels that start with %q are reserved", shadowLabel), "choose another label")
	}
	return nil
}
