package topics

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// TailRequest describes a read of a topic in storage order.
type TailRequest struct {
	Namespace, Topic string
	// From is "start", "end", a sequence number, or a cursor. The default is "start".
	From string
	// Follow waits for new records instead of stopping at the current end.
	Follow bool
	// Opened receives the cursor of the starting position, once that is known to be valid.
	Opened func(cursor string) error
	// Each receives a record and the cursor that follows it.
	Each func(f jetstream.Found, cursor string) error
}

// Tail reads all partitions of a topic in the order in which each stream stored their records, so that one short cursor
// resumes the read. It calls the functions of the request one at a time.
func (s *Service) Tail(ctx context.Context, r TailRequest) error {
	found, err := s.find("read", r.Namespace, r.Topic)
	if err != nil {
		return err
	}
	shards := Convert(found).Shards()
	at, err := s.tailStart(ctx, shards, r.From)
	if err != nil {
		return s.explain(err)
	}
	bound := connector.UntilEnd
	if r.Follow {
		bound = connector.Unbounded
	}
	if ctx, err = jetstream.ForClient(ctx, len(shards)); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var (
		mu       sync.Mutex // guards at and unopened, and calls of r's functions
		unopened = len(shards)
		opened   = make(chan struct{})
		readers  sync.WaitGroup
	)
	// call fails the whole read before another stream can pass on a record.
	call := func(f func() error) error {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() == nil {
			if err := f(); err != nil {
				cancel(err)
			}
		}
		return context.Cause(ctx)
	}
	open := func() error {
		_ = call(func() error { // an error cancels ctx
			if unopened--; unopened > 0 {
				return nil
			}
			defer close(opened)
			return r.Opened(formatCursor(at))
		})
		select {
		case <-opened:
		case <-ctx.Done():
		}
		return context.Cause(ctx)
	}
	for i, from := range slices.Clone(at) {
		readers.Go(func() {
			o := jetstream.TailOptions{From: from, Bound: bound, Opened: open}
			if err := jetstream.Tail(ctx, s.options.Conn, shards[i], o, func(f jetstream.Found, next jetstream.Offset) error {
				return call(func() error {
					at[i] = next
					return r.Each(f, formatCursor(at))
				})
			}); err != nil {
				cancel(err)
			}
		})
	}
	readers.Wait()
	return s.explain(context.Cause(ctx))
}

// cursorSeparator separates the offsets of a topic's streams in a cursor.
const cursorSeparator = "_"

// tailStart returns the offset at which to start in each shard.
func (s *Service) tailStart(ctx context.Context, shards []jetstream.Topic, from string) (at []jetstream.Offset, err error) {
	at = make([]jetstream.Offset, len(shards))
	parts := strings.Split(from, cursorSeparator)
	for i, t := range shards {
		switch {
		case from == "" || from == "start":
			at[i] = t.Earliest()
		case from == "end":
			at[i], err = t.End(ctx, s.options.Conn)
		case len(parts) != len(shards):
			err = problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid position %.80q: expected one offset per stream (the topic's stream count is %d)", from, len(shards)),
				"use start, end, or the cursor of a record")
		default:
			at[i], err = parseOffset(parts[i], t.Incarnation)
		}
		if err != nil {
			return nil, err
		}
	}
	return at, nil
}

func formatCursor(at []jetstream.Offset) string {
	parts := make([]string, len(at))
	for i, o := range at {
		parts[i] = fmt.Sprintf("%d.%d.%d", o.Incarnation, o.Sequence, o.Row)
		if o.Base > 0 && o.Base >= o.Sequence {
			parts[i] += "." + strconv.FormatUint(o.Base, 10)
		}
	}
	return strings.Join(parts, cursorSeparator)
}

// parseOffset parses a cursor, or a sequence number in the given incarnation.
func parseOffset(text string, incarnation uint64) (jetstream.Offset, error) {
	if sequence, err := strconv.ParseUint(text, 10, 64); err == nil {
		return jetstream.Offset{Incarnation: incarnation, Sequence: sequence}, nil
	}
	if parts := strings.Split(text+".0", "."); len(parts) == 4 || len(parts) == 5 { // the base is optional
		base, badBase := strconv.ParseUint(parts[3], 10, 64)
		incarnation, badIncarnation := strconv.ParseUint(parts[0], 10, 64)
		sequence, badSequence := strconv.ParseUint(parts[1], 10, 64)
		row, badRow := strconv.ParseUint(parts[2], 10, 31)
		if badIncarnation == nil && badSequence == nil && badRow == nil && badBase == nil {
			return jetstream.Offset{Incarnation: incarnation, Sequence: sequence, Row: int(row), Base: base}, nil
		}
	}
	return jetstream.Offset{}, problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid position %.80q", text), "specify 'start', 'end', a sequence number, or a record's cursor")
}
