package jetstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/connector"
)

// RecordKeys returns the encoded primary keys of the rows that a record changes, or none if they cannot be decoded.
type RecordKeys func(*connector.Raw) []string

// Raw returns the record in the form that connectors share.
func (f *Found) Raw() *connector.Raw {
	return &connector.Raw{Key: f.Key, Value: f.Value, TimeMicros: f.TimeMicros, Headers: f.Headers, Partition: int32(f.Partition), Sequence: f.Sequence, Row: int32(f.Row)}
}

// Scan reads a partition from a sequence to its current end, or until each returns io.EOF.
func Scan(ctx context.Context, nc *nats.Conn, t Topic, partition int, from uint64, each func(Found) error) error {
	t = t.Normalize()
	if partition < 0 || partition >= t.Partitions {
		return nil
	}
	cfg := SourceConfig{Topic: t, Start: Start{Kind: AtSequence, Sequence: from}, Bound: connector.UntilEnd, OnDataLost: connector.SkipLoss}.normalize()
	if err := readPartition(ctx, nc, cfg, partition, each); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// containsCopies reports whether a replay has written a raw frame. Such a frame contains no other records.
func containsCopies(f *frame.Stored) bool {
	headers := &f.Columns[rawHeaders]
	if f.Rows == 0 || headers.Null(0) {
		return false
	}
	for i, end := headers.Span(0); i < end; i++ {
		if string(headers.Children[0].Children[0].BytesAt(i)) == connector.EnvelopeHeader {
			return true
		}
	}
	return false
}

// noteCopy removes the envelope from a replayed record, and reports it with the next fetch.
func (d *decoding) noteCopy(r *record, sequence uint64, row int32) {
	e := connector.EnvelopeOf(r.headers)
	if e == nil {
		return
	}
	if delete(r.headers, connector.EnvelopeHeader); len(r.headers) == 0 {
		r.headers = nil
	}
	found := Found{Record: cloneRecord(*r).public(), Partition: d.partition, Sequence: sequence, Row: int(row)}
	d.copies = append(d.copies, connector.Copy{Envelope: e, Record: *found.Raw()})
}

// maxChangedKeyBytes bounds keyChanges.keys. Beyond it, the records are read again for each copy.
const (
	maxChangedKeyBytes = 16 << 20
	keyEntryBytes      = 48
)

// keyChanges contains the keys that producers have changed while a replay was in progress.
type keyChanges struct {
	of             RecordKeys
	after, through uint64 // the sequences that keys covers
	keys           map[string]bool
	bytes          int
}

// Superseded implements connector.ReaderHooks.Superseded.
func (r *reader) Superseded(ctx context.Context, c *connector.Copy) (bool, error) {
	if r.cfg.NewKeys == nil || c.Checked == 0 {
		return false, nil
	}
	k := &r.keyChanges
	if k.after != c.Checked || k.bytes > maxChangedKeyBytes {
		*k = keyChanges{of: r.cfg.NewKeys(), after: c.Checked, through: c.Checked, keys: map[string]bool{}}
	}
	own := k.of(&c.Record)
	if k.through+1 < c.Record.Sequence {
		err := Scan(ctx, r.nc, r.cfg.Topic, r.partition, k.through+1, func(f Found) error {
			if f.Sequence >= c.Record.Sequence {
				return io.EOF
			}
			if f.Reason == "" && connector.EnvelopeOf(f.Headers) == nil {
				k.add(f.Raw(), own)
			}
			return nil
		})
		if err != nil {
			return false, fmt.Errorf("look for changes that supersede a replayed record: %w", err)
		}
	}
	k.through = c.Record.Sequence
	return slices.ContainsFunc(own, func(key string) bool { return k.keys[key] }), nil
}

// add stores the keys of a record. The required ones are stored even beyond the limit.
func (k *keyChanges) add(r *connector.Raw, required []string) {
	for _, key := range k.of(r) {
		if !k.keys[key] && (k.bytes <= maxChangedKeyBytes || slices.Contains(required, key)) {
			k.keys[key], k.bytes = true, k.bytes+len(key)+keyEntryBytes
		}
	}
}

// Superseded implements connector.ReaderHooks.Superseded.
func (r *begun) Superseded(ctx context.Context, c *connector.Copy) (bool, error) {
	return r.Reader.(*reader).Superseded(ctx, c)
}
