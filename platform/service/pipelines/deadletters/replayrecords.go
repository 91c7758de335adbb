package deadletters

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// maxIndexedLetters bounds the dead letters that a replay groups by their records.
	maxIndexedLetters = 2_000_000
	// clockSkew is how far the clock of a source's worker can be ahead of that of the worker that rejects its record.
	clockSkew = 2 * time.Second

	retryHint    = "retry; dead letters that were already replayed are skipped"
	backfillHint = "apply the pipeline with --backfill to process the record again, or skip it with --all --after %d"
)

type partitionID struct {
	topic  string
	number int32
}

// sourcePosition identifies a record in a topic.
type sourcePosition struct {
	partitionID
	connector.Offset
}

func (l *letter) position() sourcePosition {
	return sourcePosition{partitionID{l.topic, l.partition}, connector.Offset{Sequence: uint64(l.sequence), Row: l.sourceRow}}
}

// rejectedPartition contains the records of a partition that have dead letters.
type rejectedPartition struct {
	topic   jetstream.Topic
	records map[connector.Offset]*rejectedRecord
	first   uint64 // the lowest sequence that the replay can select
	last    uint64 // the highest sequence that inspect has covered; 0 before it has run
}

// rejectedRecord is a record with dead letters.
type rejectedRecord struct {
	letters   []*letter // without keys and values, oldest first
	addressed bool      // by this replay

	// The remaining fields are set by inspect.
	retained bool
	copy     connector.Offset // of the last replay; zero if there is none
	keys     []*watchedKey
}

// index groups the dead letters by their records. It fails if one of the selected IDs can never be replayed.
func (b *replay) index(ctx context.Context, ids []uint64) error {
	b.rejected, b.followed = map[partitionID]*rejectedPartition{}, map[sourcePosition]bool{}
	count, state := 0, b.service.Catalog()
	return b.service.scan(ctx, b.router.pipeline, 0, func(l *letter) error {
		b.newest = l.id
		_, named := slices.BinarySearch(ids, l.id)
		if id, _ := l.errorID(); named && id != "" {
			return problem.Hint(problem.Refuse(catalog.ErrInvalid, "dead letter %d cannot be replayed, because it is an error in a row of an updating stream", l.id),
				"correct or delete the input row, which closes the dead letter, or correct the query and apply it with --backfill")
		}
		t, ok := state.Topic(b.namespace, l.topic)
		if !ok || t.Created > l.time || l.sequence <= 0 || b.gone.has(l.id) || len(ids) == 0 && b.done.has(l.id) {
			return nil
		}
		if count++; count > maxIndexedLetters {
			return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "the pipeline has more than %d dead letters", maxIndexedLetters), "apply it with --backfill, or delete some dead letters")
		}
		at := l.position()
		p := b.rejected[at.partitionID]
		if p == nil {
			p = &rejectedPartition{topic: topics.Convert(t), records: map[connector.Offset]*rejectedRecord{}}
			b.rejected[partitionID{t.Name, l.partition}] = p
		}
		if (named || len(ids) == 0) && (p.first == 0 || at.Sequence < p.first) {
			p.first = at.Sequence
		}
		if p.records[at.Offset] == nil {
			p.records[at.Offset] = &rejectedRecord{}
		}
		r := p.records[at.Offset]
		r.letters = append(r.letters, &letter{id: l.id, time: l.time, operator: strings.Clone(l.operator), missing: l.missing})
		return nil
	})
}

// inspect reads a partition once, to find the copies of its rejected records and the later changes of their keys.
func (b *replay) inspect(ctx context.Context, id partitionID, keyed []*keyedTable) error {
	p := b.rejected[id]
	if p.last != 0 {
		return nil
	}
	p.last = p.first
	watched := map[[2]string][]*watchedKey{} // by table and key
	return jetstream.Scan(ctx, b.service.Options.Topics.Conn(), p.topic, int(id.number), p.first, func(f jetstream.Found) error {
		if p.last = max(p.last, f.Sequence); f.Reason != "" {
			return nil
		}
		raw, e := f.Raw(), connector.EnvelopeOf(f.Headers)
		if e != nil && e.Pipeline == b.router.name() && p.records[e.Original] != nil {
			p.records[e.Original].copy = raw.Offset()
		}
		r := p.records[raw.Offset()]
		if r != nil {
			r.retained = true
		}
		for _, table := range keyed {
			for _, key := range slices.Compact(table.keysOf(raw)) {
				name := [2]string{table.Stored.ID, key}
				if e == nil { // a copy is not a new change
					for _, earlier := range watched[name] {
						earlier.superseded = true
					}
					delete(watched, name)
				}
				if r != nil {
					k := &watchedKey{table: table}
					r.keys, watched[name] = append(r.keys, k), append(watched[name], k)
				}
			}
		}
		return nil
	})
}

type undeliverable = deadletter.UndeliverableError

// address turns a dead letter into the copy of its record, if one is required. It returns the dead letters that this settles.
func (b *replay) address(ctx context.Context, l *letter) (settled []*letter, publishes bool, err error) {
	settled, e, err := b.envelope(ctx, l)
	if errors.As(err, new(undeliverable)) {
		err = problem.Hint(problem.Refuse(pipelines.ErrRefused, "%v", err), backfillHint, l.id)
	}
	if err != nil || e == nil {
		return settled, false, err
	}
	l.headers = userHeaders(l.headers)
	l.headers[connector.EnvelopeHeader], err = json.Marshal(e)
	return settled, true, err
}

// envelope returns a nil envelope if no query is to receive the record.
func (b *replay) envelope(ctx context.Context, l *letter) (settled []*letter, e *connector.Envelope, err error) {
	at, again := l.position(), b.done.has(l.id)
	e, settled = &connector.Envelope{Pipeline: b.router.name(), UID: b.router.pipeline.UID}, []*letter{l}
	r, p := &rejectedRecord{}, b.rejected[at.partitionID]
	if p != nil && p.records[at.Offset] != nil && l.id >= p.records[at.Offset].letters[0].id { // else the topic was recreated
		r, e.Original = p.records[at.Offset], at.Offset
	}
	if r.addressed {
		return settled, nil, nil
	}
	keyed, err := b.router.keyedTables(ctx, l.topic)
	if err == nil && r.letters != nil && (again || len(keyed) > 0) {
		err = b.inspect(ctx, at.partitionID, keyed)
	}
	if err == nil {
		err = b.restoreOriginal(ctx, l)
	}
	switch {
	case err != nil:
		return nil, nil, err
	case again && r.copy.Sequence != 0:
		b.followed[sourcePosition{at.partitionID, r.copy}] = true
		return settled, nil, nil
	case again && r.letters != nil && !r.retained:
		return nil, nil, undeliverable("it was already replayed, and the topic no longer shows whether that has succeeded")
	case len(keyed) > 0 && r.retained:
		e.Checked = p.last
	}
	if r.letters != nil && (l.original || !l.decoded) { // a decoded row can lack the columns of other queries
		r.addressed = true
		settled = slices.DeleteFunc(slices.Clone(r.letters), func(o *letter) bool { return !again && o.id != l.id && b.done.has(o.id) })
	}
	route, err := b.routeOf(ctx, l, r, settled, keyed)
	if err != nil || !route.delivers {
		return settled, nil, err
	}
	if e.Skip, e.Rejected = route.skip, settled[len(settled)-1].time; e.Rejected >= b.router.pipeline.Created {
		e.Rejected = max(e.Rejected, min(e.Rejected+clockSkew.Microseconds(), b.service.Now()))
	}
	return settled, e, nil
}

// routeOf returns the route to the queries that have rejected a record and have no later version of it.
func (b *replay) routeOf(ctx context.Context, l *letter, r *rejectedRecord, letters []*letter, keyed []*keyedTable) (route, error) {
	var excluded []string
	if previous := connector.EnvelopeOf(l.headers); previous != nil {
		excluded = previous.Skip
	}
	all, err := b.router.route(ctx, l.topic, letters, excluded)
	if err != nil {
		return all, err
	}
	superseded, err := r.supersededIn(keyed, all.skip)
	if err != nil || len(superseded) == 0 {
		return all, err
	}
	return b.router.route(ctx, l.topic, letters, append(excluded, superseded...))
}
