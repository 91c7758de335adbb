package database

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// Joiner is a Link that can write in the transaction of another link to the same database.
type Joiner interface {
	// Join closes the link's connection, and makes it use the other link's from now on. Both must have been open.
	Join(other Link)
	// Relation describes the table as it was when the link was first opened.
	Relation() Relation
	// ForeignKeys reads the table's current foreign keys.
	ForeignKeys(ctx context.Context) ([]ForeignKey, error)
}

// PublishGroup implements connector.SinkHooks.PublishGroup. It writes on this sink's connection, and orders the rows so that they
// satisfy the foreign keys between the tables. A sink outside a group can be passed as the only member.
func (s *Sink) PublishGroup(ctx context.Context, members []connector.GroupMember) error {
	return s.withParts(ctx, members, func(parts []*part) error {
		if !slices.ContainsFunc(parts, func(p *part) bool { return len(p.transactions) > 0 }) {
			return nil
		}
		if l, ok := s.to.Link.(Repeatable); ok {
			return s.repeatAll(ctx, l, parts[0])
		}
		return s.commit(ctx, parts, writeParts)
	})
}

// withParts calls write with a part for each member, all of which use this sink's connection.
func (s *Sink) withParts(ctx context.Context, members []connector.GroupMember, write func([]*part) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.connectIfPostponed(ctx); err != nil {
		return err
	}
	parts := make([]*part, len(members))
	for i, m := range members {
		member := s
		if s.cfg.Grouped || len(members) > 1 {
			var err error
			if member, err = s.join(ctx, m.Sink); err != nil {
				return err
			}
		}
		parts[i] = &part{sink: member, transactions: m.Transactions, reject: m.Reject, notifyPending: m.Pending}
	}
	err := write(parts)
	for _, p := range parts {
		p.reset()
	}
	if err != nil {
		s.to.Close()
	}
	return err
}

// order returns the parts that have transactions, referenced tables first, and tells each which tables reference it.
func order(parts []*part) []*part {
	references := map[string][]ForeignKey{} // by parent
	for _, p := range parts {
		for _, key := range p.sink.relation.ForeignKeys {
			references[key.Parent] = append(references[key.Parent], key)
		}
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *part) bool { return len(p.transactions) == 0 })
	for _, p := range parts {
		keys := references[p.sink.relation.Name]
		p.defersDeletes, p.cascades = len(keys) > 0, slices.DeleteFunc(slices.Clone(keys), func(key ForeignKey) bool { return !key.Cascades })
	}
	return ParentsFirst(parts, func(p *part) Relation { return p.sink.relation })
}

// checkForeignKeys fails with ErrTransactionConflict if the parts were ordered by foreign keys that have since changed.
// It runs after the writes, whose table locks keep further foreign keys from being added until the commit.
func checkForeignKeys(ctx context.Context, parts []*part) error {
	if !slices.ContainsFunc(parts, func(p *part) bool { return p.unpublished.hasDeletes() || len(p.waiting) > 0 }) {
		return nil // the order made no difference
	}
	var changed error
	for _, p := range parts {
		if !p.sink.joined {
			continue
		}
		keys, err := p.sink.to.Link.(Joiner).ForeignKeys(ctx)
		if err != nil {
			return err
		}
		if !slices.Equal(keys, p.sink.relation.ForeignKeys) {
			p.sink.relation.ForeignKeys = keys
			changed = fmt.Errorf("the foreign keys of %s were altered: %w", p.sink.cfg.Table, ErrTransactionConflict)
		}
	}
	return changed
}

var errCannotJoin = errors.New("the sink cannot share a transaction with other sinks")

// join makes a member of the sink's group use its connection.
func (s *Sink) join(ctx context.Context, other connector.Sink) (*Sink, error) {
	member, ok := other.(*Sink)
	if !ok {
		return nil, connector.InvalidConfig(errCannotJoin)
	}
	link, ok := member.to.Link.(Joiner)
	if !ok {
		return nil, connector.InvalidConfig(fmt.Errorf("%s: %w", member.cfg.Table, errCannotJoin))
	}
	if member.joined {
		return member, nil
	}
	if err := member.connectIfPostponed(ctx); err != nil {
		return nil, err
	}
	if member != s {
		link.Join(s.to.Link)
	}
	member.joined, member.relation = true, link.Relation()
	return member, nil
}
