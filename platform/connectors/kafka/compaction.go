package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/changejson"
	"github.com/weirstream/weir/platform/record/format/rowkey"
)

// compactedChangelog decodes a keyed changelog that Kafka may have compacted. Debezium follows each delete event with a
// tombstone, and compaction removes the event first. A tombstone that does not follow its event therefore deletes the row.
type compactedChangelog struct {
	format.Changes
	tombstones format.Changes
	comparer   *rowkey.KeyComparer

	afterDelete bool   // the previous record was a delete
	deletedKey  []byte // of that record
}

// changelogDecoder returns the decoder of a changelog format for a table with a key.
func (l *recordLayout) changelogDecoder(name string, o, keyOptions format.Options) (format.Decoder, error) {
	events, err := formats.NewDecoder(name, l.value, o)
	if err != nil {
		return nil, err
	}
	d := &compactedChangelog{}
	d.Changes, _ = events.(format.Changes)
	split, err := rowkey.NewSplit(l.value, o.Key, "", false)
	if err != nil {
		return nil, err
	}
	split.Key = notNullable(split.Key) // a record key without these fields identifies no row
	keys, err := changelogKeyDecoder(l.options.Text("key_format"), split.Key, o.TimeUnit, keyOptions)
	if err != nil { // events do not depend on the record key, so only tombstones are affected
		keys = failingDecoder{err}
	} else if form := rowkey.Form(l.options.Text("key_format")); form != rowkey.Auto && form != rowkey.JSON { // a JSON key names its columns
		d.comparer = split.Comparer(keys)
	}
	d.tombstones, _ = split.Decoder(keys, nil, true).(format.Changes)
	return d, nil
}

func changelogKeyDecoder(name string, key *schema.Schema, unit format.Unit, o format.Options) (format.Decoder, error) {
	switch form := rowkey.Form(name); form {
	case rowkey.Auto, rowkey.JSON:
		return changejson.NewKeyDecoder(key, unit, o.ExactNumbers, o.ExactTimes...)
	case rowkey.Raw:
		return rowkey.NewTextDecoder(key, form, format.Options{ExactTimes: o.ExactTimes})
	default:
		o.TimeUnit = unit
		return formats.NewDecoder(name, key, o)
	}
}

type failingDecoder struct{ err error }

func (d failingDecoder) Decode(*batch.Builder, *format.Record) error { return d.err }

// DecodeChanges implements format.Changes.
func (d *compactedChangelog) DecodeChanges(b *batch.Builder, rec *format.Record) ([]batch.Kind, error) {
	if len(rec.Value) > 0 {
		kinds, err := d.Changes.DecodeChanges(b, rec)
		if err == nil && len(kinds) > 0 {
			if err := d.comparer.Note(rec, b); err != nil {
				b.Cancel()
				return nil, err
			}
		}
		if d.afterDelete = slices.Equal(kinds, []batch.Kind{batch.Delete}); d.afterDelete {
			d.deletedKey = append(d.deletedKey[:0], rec.Key...)
		}
		return kinds, err
	}
	if rec.Key == nil || d.afterDelete && bytes.Equal(rec.Key, d.deletedKey) {
		return nil, nil
	}
	kinds, err := d.tombstones.DecodeChanges(b, rec)
	if _, retry := errors.AsType[*format.Unready](err); err != nil && !retry {
		return nil, fmt.Errorf("cannot identify the row that a tombstone deletes; check that key_format and the primary key match the record keys: %w", err)
	}
	return kinds, err
}

// checkCompaction applies on_data_lost if the reader has passed offsets whose removal makes results wrong.
func (r *reader) checkCompaction(ctx context.Context, from position) error {
	gap, reason := r.page.gapEnd > from.Offset, ""
	r.page.gapEnd = 0
	switch {
	case r.cfg.Retracts && gap:
		reason = fmt.Sprintf("compaction has removed records after offset %d, but a changelog without a key requires every event; "+
			"declare the table's primary key", from.Offset)
	case r.cfg.Keyed:
		reason = r.checkDeletes(ctx, from, gap)
	}
	if reason == "" {
		return nil
	}
	lost := &connector.DataLost{Split: fmt.Sprintf("%s/%d", r.cfg.Topic, r.partition), From: uint64(from.Offset), Reason: reason}
	if r.cfg.OnDataLost == connector.SkipLoss {
		r.skipped = cmp.Or(r.skipped, lost)
		return nil
	}
	return lost
}
