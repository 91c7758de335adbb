package pipelines

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Draft is a catalog and objects that exist only while a change set is planned. It is not safe for concurrent use.
type Draft struct {
	State   *catalog.State
	Objects map[string][]byte // by name
}

// WithDraft returns a service that reads a draft instead of the catalog. It must not be used to change anything.
func (s *Service) WithDraft(d *Draft) *Service {
	return &Service{Options: s.Options, shared: s.shared, draft: d}
}

// BusyError reports that a change has to wait for a change set.
type BusyError struct {
	ChangeSet *catalog.ChangeSet
	Object    catalog.Object
}

func (e *BusyError) Error() string {
	return fmt.Sprintf("%s is part of change set %d, which is in progress", e.Object, e.ChangeSet.ID)
}

// Hint returns the ways forward.
func (e *BusyError) Hint() string {
	return fmt.Sprintf("wait for it with weir changeset wait %[1]d, or run weir changeset cancel %[1]d", e.ChangeSet.ID)
}

// Unwrap returns catalog.ErrConflict.
func (e *BusyError) Unwrap() error { return catalog.ErrConflict }

// CheckChangeSets returns a *BusyError if an active change set prevents changing some objects and using others.
func CheckChangeSets(state *catalog.State, namespace string, changes, reads []catalog.Object) error {
	if set, object := state.Conflict(namespace, changes, reads); set != nil {
		return &BusyError{set, object}
	}
	return nil
}

// ViewObjects returns the objects of materialized views.
func ViewObjects(views []View) (objects []catalog.Object) {
	for i := range views {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectTable, views[i].Name))
	}
	return objects
}

// ReadObjects returns the objects of the materialized views that sources read.
func ReadObjects(reads []ViewRead) (objects []catalog.Object) {
	for i := range reads {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectTable, reads[i].View))
	}
	return objects
}

// PreviousPrefix starts the IDs of the operators with which a backfill runs the previous query.
const PreviousPrefix = "previous."

// IsPrevious reports whether the source belongs to the previous query of a backfill.
func (r *ViewRead) IsPrevious() bool { return strings.HasPrefix(r.Operator, PreviousPrefix) }

// Retirement returns the command that drops a pipeline in a change set.
func (s *Service) Retirement(ctx context.Context, p *catalog.Pipeline) catalog.Retirement {
	g, _ := s.Graph(ctx, p) // a damaged graph must not prevent a deletion
	return catalog.Retirement{UID: p.UID, Inserts: s.droppedInserts(p, g)}
}
