package sink

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// commitGroup publishes the output of several sinks in one transaction per checkpoint, so that readers of a database
// never see a checkpoint partially applied. A transaction cannot span connections, so the sinks run in one task, and the
// goroutine of the first one's committer publishes for all. Each sink keeps its own transactions in the checkpoint and
// its own position in the destination, so a later revision can group them differently.
type commitGroup struct {
	members      []*Operator
	publishGroup func(context.Context, []connector.GroupMember) error // nil for a sink without Config.CommitGroup
	turn         sync.Mutex                                           // held while output is published, so that a repair is not overtaken
	joined       bool                                                 // check has called PublishGroup
}

// CommitGroupOf returns the commit group in a sink's configuration, or an empty string.
func CommitGroupOf(config json.RawMessage) string {
	var c Config
	if json.Unmarshal(config, &c) != nil {
		return ""
	}
	return c.CommitGroup
}

// Link forms the sink's commit group. The first sink of the group starts publishing.
func (o *Operator) Link(all []operator.Operator) error {
	if o.config.CommitGroup == "" || o.committer.done != nil {
		return nil
	}
	if o.sinkHooks.PublishGroup == nil {
		return fmt.Errorf("%w: sinks that use connector %s cannot share a transaction", connector.ErrPermanent, o.config.Connector)
	}
	g, done := &commitGroup{publishGroup: o.sinkHooks.PublishGroup}, make(chan struct{})
	ctx, stop := context.WithCancel(o.background)
	for _, other := range all {
		if m, ok := other.(*Operator); ok && m.config.CommitGroup == o.config.CommitGroup {
			g.members = append(g.members, m)
			m.committer.signal, m.committer.done, m.destination = o.committer.signal, done, o.destination
			m.group = g
			context.AfterFunc(m.background, stop) // closing any member waits for the goroutine
		}
	}
	go func() {
		defer stop()
		g.run(ctx)
	}()
	return nil
}

// run publishes and watches the destination until ctx ends or the task fails.
func (g *commitGroup) run(ctx context.Context) {
	first := g.members[0]
	first.committer.watchers = append(first.committer.watchers, first.watchDestination(g.checkOrRepair))
	if first.pending.retrier != nil {
		first.committer.watchers = append(first.committer.watchers, func(ctx context.Context) (time.Duration, error) { return 0, g.watchPending(ctx) })
	}
	first.committer.run(ctx, g.publishOrRepair)
}

func (o *Operator) groupMember(ctx context.Context, rows []connector.Transaction) connector.GroupMember {
	return connector.GroupMember{Sink: o.sink, Transactions: rows, Pending: o.notifyPending, Reject: func(r *connector.Refused) error { return o.rejectCommitted(ctx, r, rows...) }}
}

// publish publishes the epochs whose commit all members have been told of, and reports whether there were any.
func (g *commitGroup) publish(ctx context.Context) (progress bool, err error) {
	upTo := uint64(math.MaxUint64)
	for _, m := range g.members {
		upTo = min(upTo, m.committer.latestCommitted())
	}
	epochs, parts := make([][]*epoch, len(g.members)), make([]connector.GroupMember, len(g.members))
	for i, m := range g.members {
		epochs[i] = m.committer.committedUpTo(upTo)
		rows, _ := splitLetters(transactionsOf(epochs[i]))
		parts[i] = m.groupMember(ctx, rows)
	}
	// Problems are reported as those of the first sink that has output.
	if first := slices.IndexFunc(parts, func(p connector.GroupMember) bool { return len(p.Transactions) > 0 }); first >= 0 {
		if err := g.members[first].committer.retry(ctx, upTo, func(ctx context.Context) error { return g.publishParts(ctx, parts) }); err != nil {
			return false, err
		}
		if err := g.drainIfLast(ctx, parts); err != nil {
			return false, err
		}
		for i := first + 1; i < len(parts); i++ {
			g.members[i].ctx.Meter.CommittedTransactions.Add(uint64(min(len(parts[i].Transactions), 1)))
		}
	}
	for i, m := range g.members {
		for _, e := range epochs[i] {
			_, letters := splitLetters(e.transactions)
			if err := m.committer.complete(ctx, e, letters); err != nil {
				return false, err
			}
			progress = true
		}
	}
	return progress, nil
}

func (g *commitGroup) publishParts(ctx context.Context, parts []connector.GroupMember) error {
	g.members[0].destination.Lock()
	defer g.members[0].destination.Unlock()
	if err := g.checkLaterOutput(ctx, parts); err != nil {
		return err
	}
	for {
		for i, m := range g.members {
			earlier := markSet{}
			for k := range parts[i].Transactions {
				m.committer.marks.expect(&parts[i].Transactions[k], earlier)
				earlier.add(parts[i].Transactions[k].Marks)
			}
		}
		err := g.publishGroup(ctx, parts)
		if !slices.ContainsFunc(g.members, func(m *Operator) bool { return m.committer.marks.excuse(err) }) {
			return err
		}
	}
}

// emptyParts returns the members without transactions.
func (g *commitGroup) emptyParts() []connector.GroupMember {
	parts := make([]connector.GroupMember, len(g.members))
	for i, m := range g.members {
		parts[i].Sink = m.sink
	}
	return parts
}

// check compares the marks of all members with the destination.
func (g *commitGroup) check(ctx context.Context) error {
	if g.publishGroup != nil && !g.joined && slices.ContainsFunc(g.members, (*Operator).hasMarksToCheck) { // lets the members share a connection
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		if err := g.publishParts(ctx, g.emptyParts()); err != nil {
			return err
		}
		g.joined = true
	}
	for _, m := range g.members {
		if err := m.checkDestination(ctx); err != nil {
			return err
		}
		if m.retention != nil {
			m.retention.checked.Store(time.Now().Unix())
		}
	}
	return nil
}
