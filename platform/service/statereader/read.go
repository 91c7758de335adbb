package statereader

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/weirstream/weir/abi/key"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/record/format/keytext"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// errEnough ends a scan at its limit.
var errEnough = errors.New("enough entries")

// page is what goes out in one message.
type page struct {
	origin  *weirv1.StateOrigin // of the first
	entries []*weirv1.StateEntry
	more    bool
}

// pager makes pages of entries.
type pager struct {
	next  page
	size  int
	seen  uint64
	limit uint64
	give  func(page) error
}

// add takes an entry in; errEnough if it is one more than wanted. The last page is
// kept back until it is known whether more follow.
func (p *pager) add(e *weirv1.StateEntry) error {
	if p.seen == p.limit {
		p.next.more = true
		return errEnough
	}
	if p.size >= pageBytes || len(p.next.entries) == pageEntries {
		if err := p.flush(); err != nil {
			return err
		}
	}
	p.seen++
	p.next.entries = append(p.next.entries, e)
	p.size += proto.Size(e)
	return nil
}

func (p *pager) flush() error {
	if len(p.next.entries) == 0 {
		return nil
	}
	full := p.next
	p.next, p.size = page{}, 0
	return p.give(full)
}

// Get gives all that an operator holds for a key.
func (s *Service) Get(ctx context.Context, r *weirv1.GetStateRequest, send func(*weirv1.GetStateResponse) error) error {
	t := &target{namespaceOf(r.GetNamespace()), r.GetPipeline(), r.GetOperator(), r.GetState(), r.GetCheckpoint(), r.GetSavepoint()}
	give := func(p page) error {
		return send(&weirv1.GetStateResponse{Origin: p.origin, Entries: p.entries, More: p.more})
	}
	if r.GetLive() && !s.asleep(t) {
		return s.getLive(ctx, t, r.GetKey(), give)
	}
	scan, err := s.scan(ctx, t)
	if err != nil {
		return err
	}
	wanted, hash, err := scan.shapes.find(r.GetKey())
	if err != nil {
		return err
	}
	scan.key, scan.limit = wanted, MaxEntries
	scan.first, scan.last = hash, hash
	seen, err := scan.run(ctx, give)
	if err == nil && seen == 0 {
		of, hint := fmt.Sprintf("checkpoint %d", scan.origin.GetCheckpoint()), fmt.Sprintf("list its keys with weir state dump %s %s, or use --live to read the running tasks' state", t.pipeline, t.operator)
		if t.savepoint != "" {
			of, hint = "savepoint "+t.savepoint, fmt.Sprintf("list its keys with weir state dump %s %s --savepoint %s", t.pipeline, t.operator, t.savepoint)
		}
		return problem.Hint(fmt.Errorf("key %s has no state in operator %s of %s: %w", keytext.Quote(r.GetKey()), t.operator, of, catalog.ErrNotFound), "%s", hint)
	}
	return err
}

// find gives the canonical bytes and the hash of a key that a person wrote.
func (s *shapes) find(text string) (wanted []byte, hash uint64, err error) {
	if s.broadcast {
		s.entries = map[string][]byte{}
		for name, sh := range s.states {
			entry, refused := keytext.Parse(sh.entry, text)
			if refused != nil {
				err = refused // another state may have keys of that type
				continue
			}
			s.entries[name] = entry
		}
		if len(s.entries) > 0 {
			err = nil
		}
		return []byte{}, key.Hash(nil), err
	}
	if wanted, err = keytext.Parse(s.key, text); err != nil {
		return nil, 0, err
	}
	if s.address {
		hash, err = functions.HashOfKey(wanted)
		return wanted, hash, err
	}
	return wanted, key.Hash(wanted), nil
}

// wants tells whether an entry of the key is asked for.
func (s *shapes) wants(e *state.Entry) bool {
	return s.entries == nil || bytes.Equal(s.entries[e.State], e.Sub)
}

// Dump gives what an operator holds: of a checkpoint in order of key hashes, of
// running tasks in none.
func (s *Service) Dump(ctx context.Context, r *weirv1.DumpStateRequest, send func(*weirv1.DumpStateResponse) error) error {
	t := &target{namespaceOf(r.GetNamespace()), r.GetPipeline(), r.GetOperator(), r.GetState(), r.GetCheckpoint(), r.GetSavepoint()}
	if r.GetLimit() > MaxEntries {
		return problem.Hint(fmt.Errorf("cannot dump the state of operator %s: invalid limit %d; the maximum is %d: %w", t.operator, r.GetLimit(), MaxEntries, catalog.ErrInvalid), "use a limit from 1 to %d, or export a savepoint to read the entire state", MaxEntries)
	}
	limit := r.GetLimit()
	if limit == 0 {
		limit = MaxEntries
	}
	give := func(p page) error {
		return send(&weirv1.DumpStateResponse{Origin: p.origin, Entries: p.entries, More: p.more})
	}
	var origin *weirv1.StateOrigin
	var seen uint64
	var err error
	if r.GetLive() && !s.asleep(t) {
		origin, seen, err = s.dumpLive(ctx, t, limit, give)
	} else {
		origin, seen, err = s.dump(ctx, t, limit, give)
	}
	if err == nil && seen == 0 {
		return send(&weirv1.DumpStateResponse{Origin: origin}) // what was read is empty, and known
	}
	return err
}

func (s *Service) dump(ctx context.Context, t *target, limit uint64, give func(page) error) (*weirv1.StateOrigin, uint64, error) {
	scan, err := s.scan(ctx, t)
	if err != nil {
		return nil, 0, err
	}
	scan.first, scan.last = snapshot.AllGroups().Hashes()
	scan.limit = limit
	seen, err := scan.run(ctx, give)
	return scan.origin, seen, err
}

// scan goes through an operator's entries in a range of hashes.
type scan struct {
	*source
	service     *Service
	shapes      *shapes
	state       string // empty: all
	key         []byte // nil: all
	first, last uint64
	limit       uint64
}

func (s *Service) scan(ctx context.Context, t *target) (*scan, error) {
	src, err := s.open(ctx, t)
	if err != nil {
		return nil, err
	}
	t.operator = resolveOperator(src.graph, t.operator)
	src.origin.Operator = t.operator
	if _, o, ok := src.graph.Operator(t.operator); ok {
		if err := migrate.CheckConverted(o, src.manifest); err != nil {
			return nil, err
		}
	}
	sh, err := s.shapesOf(ctx, src.graph, t)
	if err != nil {
		return nil, err
	}
	src.origin.Key = sh.key.String()
	return &scan{source: src, service: s, shapes: sh, state: t.state}, nil
}

// run gives pages of what matches, and tells how many entries that were.
func (s *scan) run(ctx context.Context, give func(page) error) (seen uint64, err error) {
	shift := 64 - snapshot.GroupBits
	groups := snapshot.Groups{First: uint16(s.first >> shift), Last: uint16(s.last >> shift)}
	reader, err := snapshot.OpenReader(ctx, s.service.options.Blobs, s.manifest, s.origin.GetOperator(), groups)
	if err != nil {
		return 0, s.service.gone(s.uid, s.origin.GetCheckpoint(), err)
	}
	out := pager{next: page{origin: s.origin}, limit: s.limit, give: give}
	err = reader.Range(ctx, s.first, s.last, func(e state.Entry) error {
		if name, ok := state.OfPanes(e.State); ok {
			e.State = name
		}
		if s.state != "" && e.State != s.state || s.key != nil && !bytes.Equal(e.Key, s.key) || !s.shapes.wants(&e) {
			return ctx.Err()
		}
		shown := s.shapes.show(&e)
		shown.Bytes = bytes.Clone(shown.Bytes) // the entry's own hold until the next
		return out.add(shown)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return out.seen, s.service.gone(s.uid, s.origin.GetCheckpoint(), err)
	}
	return out.seen, out.flush()
}
