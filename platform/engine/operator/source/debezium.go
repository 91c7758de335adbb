package source

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/changejson"
	"github.com/weirstream/weir/platform/record/format/changerow"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// Debezium sends a placeholder for an unchanged TOAST value, which is later replaced by the value in the stored row. If the
// previous change of the key was a dead letter, that row is outdated. The source therefore remembers such keys, and rejects
// their placeholders until a complete row or a delete arrives.

// maxStaleKeys bounds the state of a split. Beyond it, all of the split's placeholders are rejected.
const maxStaleKeys = 4096

// largeBatchBytes is the size below which a batch cannot contain a row that is too large for state.
const largeBatchBytes = state.MaxValueBytes / 4

const staleReason = "column %q contains Debezium's placeholder for an unchanged TOAST value, which an earlier dead letter may have changed; " +
	"write the value again, or set REPLICA IDENTITY FULL on the source table"

// staleKeys are the keys of a split whose latest change was a dead letter.
type staleKeys struct {
	Hashes []uint32 `json:"hashes,omitempty"` // sorted
	All    bool     `json:"all,omitempty"`
}

func (s *staleKeys) empty() bool { return !s.All && len(s.Hashes) == 0 }

func (s *staleKeys) add(hash uint32) {
	switch at, found := slices.BinarySearch(s.Hashes, hash); {
	case found || s.All:
	case len(s.Hashes) == maxStaleKeys:
		*s = staleKeys{All: true}
	default:
		s.Hashes = slices.Insert(s.Hashes, at, hash)
	}
}

// rejection is the position and the key of a dead letter.
type rejection struct {
	sequence uint64
	row      int32
	hash     uint32
}

func (r rejection) compare(o rejection) int {
	return cmp.Or(cmp.Compare(r.sequence, o.sequence), cmp.Compare(r.row, o.row))
}

// projectingSource is a source whose format depends on the connector, for example on its schema registry.
type projectingSource interface {
	// NewDecoder returns a decoder of the source's record values that reads only some columns.
	NewDecoder(columns *schema.Schema) (format.Decoder, error)
}

// placeholderGuard rejects the placeholders of stale keys. A nil guard does nothing.
type placeholderGuard struct {
	key, toastable []int // columns of the source
	decoder        format.Changes
	keys           *batch.Builder // for decoder
	stored         *packed.Format // of rows in state
	encoded        []byte
	maxRowBytes    int

	split *split // whose rows are being emitted
}

// newPlaceholderGuard returns nil unless the source reads Debezium events by key and has dead letters.
func (o *Operator) newPlaceholderGuard() (*placeholderGuard, error) {
	var options struct {
		Format   string      `json:"format"`
		Key      string      `json:"key"`
		TimeUnit format.Unit `json:"time_unit"`
	}
	rows := o.ctx.Outputs[Rows]
	g := &placeholderGuard{toastable: changerow.Toastable(rows), maxRowBytes: largerow.MaxBytes(o.ctx.NarrowKeys)}
	_ = json.Unmarshal(o.config.Options, &options) // options of another shape have no Debezium format
	if options.Key == "" || o.dead == nil || g.toastable == nil || !strings.HasPrefix(options.Format, "debezium") {
		return nil, nil
	}
	names := connector.KeyColumns(options.Key, rows)
	var fields []schema.Field
	for _, name := range names {
		g.key, fields = append(g.key, rows.Index(name)), append(fields, rows.Fields[rows.Index(name)])
	}
	keys, err := schema.New(fields...)
	if err != nil {
		return nil, err
	}
	var decoder format.Decoder
	if s, ok := o.source.(projectingSource); ok {
		decoder, err = s.NewDecoder(keys)
	} else {
		decoder, err = changejson.NewDecoder(options.Format, keys, format.Options{Key: names, TimeUnit: options.TimeUnit})
	}
	if err != nil {
		return nil, fmt.Errorf("create a decoder for the key of %s records: %w", options.Format, err)
	}
	g.decoder, g.keys, g.stored = decoder.(format.Changes), batch.NewBuilder(keys), packed.New(rows)
	return g, nil
}

// hash hashes a row's key. The indexes select the key columns; nil selects all columns.
func (g *placeholderGuard) hash(columns []frame.Column, indexes []int, row int) uint32 {
	g.encoded = g.encoded[:0]
	for i := range g.key {
		if indexes != nil {
			i = indexes[i]
		}
		g.encoded = key.AppendColumn(g.encoded, &columns[i], row, key.Inner)
	}
	return crc32.ChecksumIEEE(g.encoded)
}

// exceedsState reports whether the operator that stores the table will reject a row as too large.
func (g *placeholderGuard) exceedsState(b *batch.Batch, row int) bool {
	g.encoded = g.stored.Append(g.encoded[:0], b.Columns, row)
	return len(g.encoded) > g.maxRowBytes
}

// note records the keys of undecodable records, as far as the keys can be decoded.
func (g *placeholderGuard) note(s *split, rejected []connector.Rejected) {
	if g == nil {
		return
	}
	for i := range rejected {
		raw := &rejected[i].Record
		g.keys.Reset()
		kinds, _ := g.decoder.DecodeChanges(g.keys, &format.Record{Key: raw.Key, Value: raw.Value})
		for range kinds {
			g.keys.EndRow(batch.NoTime)
		}
		for row := range kinds {
			s.rejections = append(s.rejections, rejection{raw.Sequence, raw.Row, g.hash(g.keys.Rows.Columns(), nil, row)})
		}
	}
}

// rejectionOf identifies a row of a fetch.
func (g *placeholderGuard) rejectionOf(b *batch.Batch, row int) rejection {
	r := rejection{hash: g.hash(b.Columns, g.key, row)}
	if at := b.Origin; at != nil && row < len(at.Sequences) {
		r.sequence, r.row = at.Sequences[row], at.Rows[row]
	}
	return r
}

// applyRejections marks the keys of the remaining dead letters as stale, after all earlier rows have been emitted.
func (s *split) applyRejections() {
	for _, r := range s.rejections {
		s.Stale.add(r.hash)
	}
	s.rejections = s.rejections[:0]
}

// rejectRow turns a decoded row into a dead letter.
func (o *Operator) rejectRow(reason string, b *batch.Batch, row int) error {
	if err := o.guard.checkRow(reason); err != nil {
		return err
	}
	if g := o.placeholders; g != nil {
		g.split.rejections = append(g.split.rejections, g.rejectionOf(b, row))
	}
	o.ctx.Meter.DeadLetters.Add(1)
	return o.dead.Row(reason, b, row)
}

// withoutStalePlaceholders rejects the rows that would be completed from an outdated row. It takes ownership of b.
func (o *Operator) withoutStalePlaceholders(b *batch.Batch) (*batch.Batch, error) {
	g := o.placeholders
	if g == nil {
		return b, nil
	}
	s, large := g.split, b.Size() >= largeBatchBytes
	if len(s.rejections) == 0 && s.Stale.empty() && !large {
		return b, nil
	}
	slices.SortFunc(s.rejections, rejection.compare)
	unavailable := map[int]int{} // the column of each row to reject
	for i := range b.Len() {
		row := b.Row(i)
		r := g.rejectionOf(b, row)
		for ; len(s.rejections) > 0 && s.rejections[0].compare(r) <= 0; s.rejections = s.rejections[1:] {
			s.Stale.add(s.rejections[0].hash)
		}
		at, stale := slices.BinarySearch(s.Stale.Hashes, r.hash)
		c := slices.IndexFunc(g.toastable, func(c int) bool { return changerow.Unavailable(&b.Columns[c], row) })
		switch {
		case c >= 0 && (stale || s.Stale.All):
			unavailable[row] = g.toastable[c]
		case large && g.exceedsState(b, row):
			s.Stale.add(r.hash)
		case stale && o.restricted.of(b, row) == nil: // otherwise some queries keep an outdated row
			s.Stale.Hashes = slices.Delete(s.Stale.Hashes, at, at+1)
		}
	}
	fields, later := b.Schema.Fields, len(s.rejections)
	b, err := o.refuse(b, func(row int) bool { _, found := unavailable[row]; return found }, func(row int) (string, error) {
		return fmt.Sprintf(staleReason, fields[unavailable[row]].Name), nil
	})
	s.rejections = s.rejections[:later] // the keys of these dead letters have been handled
	return b, err
}
