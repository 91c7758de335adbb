package sink

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// publishSpilled publishes the spilled output of a sink outside a commit group in one transaction, if the sink supports
// that. A database would otherwise apply changes that a later part reverses. It returns the transactions that are left.
func (o *Operator) publishSpilled(ctx context.Context, checkpoint uint64, all []connector.Transaction) (left []connector.Transaction, err error) {
	rows, letters := splitLetters(all)
	if o.sinkHooks.PublishGroup == nil || !slices.ContainsFunc(rows, func(t connector.Transaction) bool { return t.Spilled != nil }) || slices.ContainsFunc(rows, isDeferred) {
		return all, nil
	}
	alone := commitGroup{members: []*Operator{o}, publishGroup: o.sinkHooks.PublishGroup}
	parts := []connector.GroupMember{o.groupMember(ctx, rows)}
	return letters, o.committer.retry(ctx, checkpoint, func(ctx context.Context) error { return alone.publishParts(ctx, parts) })
}
