package source

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// recoverTimeout limits how long a replay blocks the task for one record.
const recoverTimeout = 10 * time.Second

// maxFormatHeaderBytes limits each header that is stored for a replay.
const maxFormatHeaderBytes = 256

// redelivery tracks the records that a source has rejected, so that it can decode their dead letters. Such dead letters
// are replayed directly to the task, because a copy cannot be appended to a file or to another system's queue. With a
// primary key, it also tracks later changes of the rejected keys, so that a replay does not overwrite a newer row.
type redelivery struct {
	source connector.SourceHooks
	list   *deadletter.Watchlist
	key    []string

	keyOf, rowsOf func() connector.Projection // return nil if the format cannot be projected
}

var _ deadletter.Replayer = (*Operator)(nil)

// newRedelivery returns nil if the source cannot decode dead letters.
func (o *Operator) newRedelivery() (r *redelivery, err error) {
	source := o.hooks()
	if source.Recover == nil || o.deps.Replayed {
		return nil, nil
	}
	var options struct {
		Key string `json:"key"`
	}
	r, rows := &redelivery{source: source}, o.ctx.Outputs[Rows]
	if json.Unmarshal(o.config.Options, &options) == nil && options.Key != "" {
		r.key = connector.KeyColumns(options.Key, rows)
	}
	if slices.ContainsFunc(r.key, func(name string) bool { return rows.Index(name) < 0 }) {
		r.key = nil
	}
	r.keyOf = sync.OnceValue(func() connector.Projection { return source.Project(projection.Columns(rows, r.key)) })
	r.rowsOf = sync.OnceValue(func() connector.Projection { return source.Project(rows) })
	r.list, err = deadletter.OpenWatchlist(o.ctx, rows, r.key)
	return r, err
}

// observe passes the changes and the rejections of a fetch to the watchlist, in the order of the split.
func (r *redelivery) observe(f *connector.Fetch) {
	if r == nil || len(f.Rejected) == 0 && !r.list.Watching() {
		return
	}
	b, next := f.Batch, 0
	changeThrough := func(last *connector.Raw) {
		for ; b != nil && r.key != nil && next < b.Len(); next++ {
			row := b.Row(next)
			if last != nil && offsetOf(b, row).Compare(last.Offset()) > 0 {
				return
			}
			if hash, _ := r.list.Hash(b, row); frame.IsTableKind(b.Kind(row)) {
				r.list.ChangeAll()
			} else {
				r.list.Change(hash)
			}
		}
	}
	for i := range f.Rejected {
		changeThrough(&f.Rejected[i].Record)
		if entry := r.entryOf(&f.Rejected[i]); r.key != nil || entry.Obstacle != 0 || entry.Headers != nil {
			f.Rejected[i].Time = r.list.Add(entry)
		}
	}
	changeThrough(nil)
}

func (r *redelivery) entryOf(rejected *connector.Rejected) (entry deadletter.Rejection) {
	if rejected.Opaque {
		return deadletter.Rejection{Obstacle: deadletter.IncompleteRecord}
	}
	for name, value := range rejected.Record.Headers {
		switch {
		case !isFormatHeader(name):
		case len(value) > maxFormatHeaderBytes:
			entry.Obstacle = deadletter.IncompleteRecord
		case entry.Headers == nil:
			entry.Headers = map[string][]byte{}
			fallthrough
		default:
			entry.Headers[strings.Clone(name)] = bytes.Clone(value)
		}
	}
	if r.key == nil {
		return entry
	}
	if b := decodeWith(r.keyOf(), &rejected.Record); b != nil {
		defer b.Release()
		entry.Keys = r.keysOf(b)
	}
	if len(entry.Keys) == 0 {
		entry.Obstacle = deadletter.UnknownKey
	}
	return entry
}

func isFormatHeader(name string) bool {
	return name == csv.HeaderField || name == rowkey.EmptyHeader || name == rowkey.FormHeader ||
		name == format.KeySchemaHeader || name == format.ValueSchemaHeader
}

func decodeWith(project connector.Projection, record *connector.Raw) *batch.Batch {
	if project == nil {
		return nil
	}
	return project(record)
}

// keysOf returns the sorted hashes of the keys in a batch.
func (r *redelivery) keysOf(b *batch.Batch) (hashes []uint64) {
	for row := 0; r.key != nil && row < b.Len(); row++ {
		hash, _ := r.list.Hash(b, row)
		hashes = append(hashes, hash)
	}
	slices.Sort(hashes)
	return slices.Compact(hashes)
}

func (r *redelivery) items() []snapshot.Item {
	if r == nil {
		return nil
	}
	return r.list.Items()
}

// take returns the rows of a dead letter, which the caller must emit.
func (r *redelivery) take(ctx context.Context, l *deadletter.Letter) (*batch.Batch, error) {
	entry, err := r.list.Check(l)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	record := connector.Raw{Key: l.Key, Value: l.Value, Headers: entry.Headers, TimeMicros: l.TimeMicros, Topic: l.Topic, Partition: l.Partition, Sequence: l.Sequence}
	if err := r.source.Recover(ctx, &record); err != nil {
		return nil, deadletter.UndeliverableError(err.Error())
	}
	b := decodeWith(r.rowsOf(), &record)
	if b == nil {
		return nil, deadletter.UndeliverableError("the record still cannot be decoded")
	}
	keys := r.keysOf(b)
	if !slices.Equal(keys, entry.Keys) {
		b.Release()
		return nil, deadletter.UndeliverableError("the record's key is now decoded differently, so a later change cannot be ruled out")
	}
	for _, hash := range keys {
		r.list.Change(hash)
	}
	origin := b.MakeOrigin(l.Topic, l.Partition)
	for row := range b.Len() {
		origin.Sequences[row], origin.Rows[row] = l.Sequence, l.Row
	}
	return b, nil
}

// Replay implements deadletter.Replayer.
func (o *Operator) Replay(l *deadletter.Letter) error {
	switch {
	case o.redelivery == nil:
		return deadletter.UndeliverableError("connector " + o.config.Connector + " cannot decode a record again; correct or rewrite the row in " + l.Topic)
	case len(o.versionKey) > 0:
		return deadletter.UndeliverableError("a temporal join requires the versions of the table in their original order")
	case o.dead == nil:
		return deadletter.UndeliverableError("the source no longer has dead letters enabled")
	}
	b, err := o.redelivery.take(o.life, l)
	if err != nil {
		return err
	}
	if o.restricted, o.traced = nil, nil; len(l.Skip) > 0 {
		o.restricted.set(connector.Offset{Sequence: l.Sequence, Row: l.Row}, &batch.Restriction{Skip: l.Skip})
	}
	// The record has a split of its own, so that it advances no watermark, and takes no values from a stored row.
	own, others := &split{unordered: true, progress: progress{Watermark: element.MinTime, Stale: staleKeys{All: true}}}, o.splits
	defer func() { o.splits = others }()
	if o.splits = []*split{own}; o.placeholders != nil {
		o.placeholders.split = own
	}
	return o.emit(0, b, o.ctx.Clock())
}
