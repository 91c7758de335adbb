package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// mayDrop asks at a terminal whether applying a file may drop state, and reports the answer. In a script, it returns
// false without prompting.
func (a *app) mayDrop(ctx context.Context, c *clients, text []byte) (bool, error) {
	if !a.env.InTerminal || !a.env.ErrTerminal {
		return false, nil
	}
	r, err := c.pipelines.DiffPipeline(ctx, connect.NewRequest(&weirv1.DiffPipelineRequest{Namespace: a.namespace, File: string(text)}))
	if err != nil {
		return false, nil //nolint:nilerr // applying the file says what is wrong with it
	}
	d := r.Msg
	if len(d.GetBackfills()) > 0 || !slices.ContainsFunc(d.GetState(), func(s *weirv1.StateChange) bool { return s.GetKind() == weirv1.StateChange_KIND_DROPPED }) {
		return false, nil
	}
	if err := a.printDiff(d); err != nil {
		return false, err
	}
	question := "State would be lost."
	if names := d.GetStartsEmpty(); len(names) > 0 {
		question = strings.Join(names, ", ") + " would omit the input that the pipeline has already read; use --backfill to rebuild from the sources first."
	}
	if err := a.sure(ctx, question+" Continue?", false); err != nil {
		return false, err
	}
	return true, nil
}

// succeeded rejects the deletion of a pipeline while a backfill is building its replacement, before the pipeline is
// stopped.
func (a *app) succeeded(ctx context.Context, c *clients, name string) error {
	next := name + "-next"
	r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: a.namespace, Name: next}))
	if err != nil || r.Msg.GetStatus().GetPipeline().GetReplaces() != name {
		return nil //nolint:nilerr // there is none, or deleting says what is wrong
	}
	return fail(ExitRefused, fmt.Errorf("cannot delete pipeline %q: pipeline %s is being backfilled to replace it", name, next), "to cancel the backfill, run: weir pipeline delete %s", next)
}
