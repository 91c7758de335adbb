// Package hybrid implements a source that reads a bounded historical source to its end and then switches to a live
// source. A switchover time decides which source each row is taken from, so that no row is duplicated or missed. The
// package does not depend on files, topics or formats.
package hybrid

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// Config configures both sources and the switch between them.
type Config struct {
	// Past is the bounded source. Its splits do not change.
	Past, Live connector.Source
	// PastOnOneTask is set if one task must read all splits of Past.
	PastOnOneTask bool
	// Column is the time column of both sources. Rows before Until, in microseconds, are taken from Past, and all
	// others from Live. Rows with a NULL time are taken from both.
	Column int
	Until  int64
	// NATS lets tasks in different processes notify each other that they have finished Past. It is nil if there is only
	// one process.
	NATS *nats.Conn
	Log  *slog.Logger
}

// Source reads the historical source and then the live source.
type Source struct {
	cfg    Config
	gate   gate
	broken error // why a checkpoint's positions are invalid for this source
}

// New returns a source that takes ownership of both sources.
func New(cfg Config) *Source {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &Source{cfg: cfg, gate: gate{open: make(chan struct{}), left: map[string]bool{}}}
}

// The prefixes of the historical and the live split names.
const (
	past = "past "
	live = "live "
)

// Hooks implements connector.HookProvider. It has the hooks of the live source, except those that concern both sources.
func (s *Source) Hooks() connector.SourceHooks {
	hooks := connector.SourceHooksOf(s.cfg.Live)
	hooks.Join, hooks.Settle = s.Join, s.Settle
	if hooks.Assigner != nil || s.cfg.PastOnOneTask {
		hooks.Assigner = assigner{live: hooks.Assigner}
	}
	// These would also apply to the splits, the positions or the records of the historical source.
	hooks.Hold, hooks.CheckEnded, hooks.ConcurrentOpen, hooks.Project, hooks.Recover = nil, nil, false, nil, nil
	return hooks
}

// Splits returns the historical splits, then the live ones.
func (s *Source) Splits(ctx context.Context) ([]connector.Split, error) {
	before, err := s.cfg.Past.Splits(ctx)
	if err != nil {
		return nil, err
	}
	after, err := s.cfg.Live.Splits(ctx)
	if err != nil {
		return nil, err
	}
	s.gate.expect(before)
	return named(before, after), nil
}

func named(before, after []connector.Split) []connector.Split {
	all := make([]connector.Split, 0, len(before)+len(after))
	for _, split := range before {
		all = append(all, connector.Split{ID: past + split.ID})
	}
	for _, split := range after {
		all = append(all, connector.Split{ID: live + split.ID})
	}
	return all
}

// Discover implements connector.Discoverer, because the live source can get more splits.
func (s *Source) Discover(ctx context.Context) ([]connector.Split, error) {
	d, ok := s.cfg.Live.(connector.Discoverer)
	if !ok {
		return nil, io.EOF
	}
	after, err := d.Discover(ctx)
	if err != nil {
		return nil, err
	}
	before, err := s.cfg.Past.Splits(ctx)
	return named(before, after), err
}

// Settle implements connector.SourceHooks.Settle. It restores the progress of the historical source from a checkpoint.
func (s *Source) Settle(ctx context.Context, at map[string]connector.Position) map[string]connector.Position {
	own := part(at, live)
	if reading := part(at, past); len(own)+len(reading) > 0 {
		s.broken = s.gate.restore(reading)
	}
	if settle := connector.SourceHooksOf(s.cfg.Live).Settle; settle != nil && len(own) > 0 {
		for id, p := range settle(ctx, own) {
			at[live+id] = p
		}
	}
	return at
}

// part returns the positions of one of the two sources, under its own split names.
func part(at map[string]connector.Position, of string) map[string]connector.Position {
	own := map[string]connector.Position{}
	for id, p := range at {
		if id, ok := strings.CutPrefix(id, of); ok {
			own[id] = p
		}
	}
	return own
}

// Join implements connector.SourceHooks.Join.
func (s *Source) Join(group string) error {
	if s.cfg.NATS == nil {
		return fmt.Errorf("%w: reading historical files in parallel requires a Weir server; set the parallelism to 1", connector.ErrPermanent)
	}
	if err := s.gate.join(s.cfg.NATS, group); err != nil {
		return err
	}
	if join := connector.SourceHooksOf(s.cfg.Live).Join; join != nil {
		return join(group)
	}
	return nil
}

// Inform implements connector.CommitListener. A historical split is finished once a committed checkpoint contains all
// of it.
func (s *Source) Inform(ctx context.Context, at map[string]connector.Position) error {
	for id, p := range part(at, past) {
		s.gate.committed(id, p)
	}
	if l, ok := s.cfg.Live.(connector.CommitListener); ok {
		return l.Inform(ctx, part(at, live))
	}
	return nil
}

// Open starts to read a split.
func (s *Source) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	if s.broken != nil {
		return nil, s.broken
	}
	if id, ok := strings.CutPrefix(split.ID, past); ok {
		r, err := s.cfg.Past.Open(ctx, connector.Split{ID: id}, after)
		if err != nil {
			return nil, err
		}
		return &reader{Reader: r, source: s, past: true, split: id, last: r.Position()}, nil
	}
	r, err := s.cfg.Live.Open(ctx, connector.Split{ID: strings.TrimPrefix(split.ID, live)}, after)
	if err != nil {
		return nil, err
	}
	return &reader{Reader: r, source: s}, nil
}

// Close closes both sources.
func (s *Source) Close() error {
	s.gate.leave()
	return errors.Join(s.cfg.Past.Close(), s.cfg.Live.Close())
}
