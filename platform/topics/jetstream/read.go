package jetstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

// ReadOptions say what Read gives.
type ReadOptions struct {
	Start Start
	Bound connector.Bound // UntilEnd: what is there now
}

// Found is a record and where it stands. Its slices hold until the callback returns.
type Found struct {
	Record
	Partition int
	Sequence  uint64
	Row       int
	// Typed: the record came in a frame of typed columns, and Value is it as JSON.
	Typed bool
	// Schema is that of a typed record.
	Schema *schema.Schema
	// Reason says why the message cannot be read; Value is its bytes then, or nil if
	// messages from there on were dropped before they could be.
	Reason string
}

// Read gives the records of all partitions, in order per partition, one at a
// time, until each returns an error, ctx ends, or everything is read.
func Read(ctx context.Context, nc *nats.Conn, t Topic, o ReadOptions, each func(Found) error) error {
	t = t.Normalize()
	if o.Bound == "" {
		o.Bound = connector.Unbounded
	}
	cfg := SourceConfig{Topic: t, Start: o.Start, Bound: o.Bound, OnDataLost: connector.SkipLoss}.normalize()
	if err := cfg.Validate(); err != nil {
		return err
	}
	if err := Verify(ctx, nc, t); err != nil {
		return err
	}
	if empty, err := Empty(ctx, nc, t); err != nil || empty && o.Bound == connector.UntilEnd {
		return err
	}
	if t.Begins != nil && cfg.Start.Kind == Earliest {
		if err := Read(ctx, nc, t.beginning(), ReadOptions{Bound: connector.UntilEnd}, each); err != nil {
			return err
		}
		cfg.Start = Start{Kind: AtSequence, Sequence: t.Begins.After + 1}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var (
		turn sync.Mutex // each is called by one partition at a time
		wg   sync.WaitGroup
	)
	for p := range t.Partitions {
		wg.Go(func() {
			err := readPartition(ctx, nc, cfg, p, func(f Found) error {
				turn.Lock()
				defer turn.Unlock()
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				return each(f)
			})
			if err != nil && !errors.Is(err, io.EOF) {
				cancel(fmt.Errorf("cannot read topic %s: %w", t.Name, err))
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// At gives the records of one message of a partition: none if it is not there any more.
func At(ctx context.Context, nc *nats.Conn, t Topic, partition int, sequence uint64, each func(Found) error) error {
	return Scan(ctx, nc, t, partition, sequence, func(f Found) error {
		if f.Sequence != sequence || f.Reason != "" {
			return io.EOF
		}
		return each(f)
	})
}

// readPartition steps through a partition as a source's reader does, but takes
// frames of any schema apart.
func readPartition(ctx context.Context, nc *nats.Conn, cfg SourceConfig, partition int, each func(Found) error) error {
	cfg.Topic = cfg.Topic.shardOf(partition)
	src := &Source{cfg: cfg, nc: nc}
	r, err := openReader(ctx, src, partition, nil, cfg.Start)
	if err != nil {
		return err
	}
	defer r.Close()
	r.drained = r.empty
	var show shower
	for {
		if finished, err := r.finished(ctx); finished || err != nil {
			return err
		}
		m, d, err := r.take(ctx, time.Second)
		if errors.Is(err, errQuiet) {
			if err = nil; time.Now().After(r.check) {
				_, err = r.look(ctx) // what it waits for may be gone
			}
		}
		if lost := r.skipped; lost != nil && err == nil {
			r.skipped = nil
			err = each(Found{Partition: partition, Sequence: lost.From, Reason: lost.Error()})
		}
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		if r.finishedBy(d) {
			return nil
		}
		if err := show.message(m, d, partition, each); err != nil {
			return err
		}
		r.pos = position{Incarnation: r.pos.Incarnation, Sequence: d.stream, TimeNanos: d.timeNanos}
		r.drained = d.pending == 0
	}
}

// shower takes messages apart for people.
type shower struct {
	frames  frame.StoredDecoder
	encoder *json.Encoder
	of      *schema.Schema
	text    []byte
}

func (s *shower) message(m *nats.Msg, d delivery, partition int, each func(Found) error) error {
	found := Found{Partition: partition, Sequence: d.stream}
	if m.Header == nil || m.Header.Get(headerFrame) != frameVersion1 {
		r, err := readRecord(m, micros(d))
		if err != nil {
			found.Reason = err.Error()
		}
		found.Record = r.public()
		return each(found)
	}
	var f frame.Stored
	if _, err := s.frames.Decode(m.Data, nil, &f); err != nil {
		found.Record, found.Reason = Record{Value: m.Data, TimeMicros: micros(d)}, err.Error()
		return each(found)
	}
	raw, numbers := f.Schema.Equal(schema.Raw()), parseRowNumbers(m.Header)
	if !raw && s.of != f.Schema {
		s.encoder, s.of = json.NewEncoder(f.Schema), f.Schema
	}
	for row := range f.Rows {
		r := record{timeMicros: batch.NoTime}
		if f.Times != nil {
			r.timeMicros = f.Times[row]
		}
		if raw {
			r.key = nullableBytes(&f.Columns[rawKey], row)
			readRawRow(f.Columns, row, &r)
		} else {
			s.text = s.encoder.Append(s.text[:0], f.Columns, row)
			r.value = s.text
			if r.timeMicros == batch.NoTime {
				r.timeMicros = micros(d)
			}
		}
		found.Record, found.Row, found.Typed, found.Schema = r.public(), int(numbers.number(row)), !raw, f.Schema
		if raw {
			found.Schema = nil
		}
		if err := each(found); err != nil {
			return err
		}
	}
	return nil
}

func (r record) public() Record {
	return Record{Key: r.key, Value: r.value, TimeMicros: r.timeMicros, Headers: r.headers}
}
