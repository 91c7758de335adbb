package workflows

import (
	"context"
	"errors"
	"strings"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxNamedWorkflows is the number of workflows that Unfinished names.
const maxNamedWorkflows = 3

// Unfinished names the suspended and scheduled workflows of a pipeline, or returns an empty string if it has none.
func (r *Reader) Unfinished(ctx context.Context, p *catalog.Pipeline) (string, error) {
	if p.Job.Restore().IsZero() {
		return "", nil
	}
	var names []string
	errEnough := errors.New("enough workflows were found")
	err := r.Each(ctx, p, Selection{}, func(w Workflow) error {
		switch {
		case w.Handler == nil && (w.Run == nil || w.Run.Ended()):
		case len(names) == maxNamedWorkflows:
			return errEnough
		default:
			names = append(names, w.Address.String())
		}
		return nil
	})
	switch {
	case len(names) == 0:
		return "", err
	case err != nil:
		names = append(names, "and others; see weir function workflow list")
	}
	return "unfinished workflows (" + strings.Join(names, ", ") + ")", nil
}
