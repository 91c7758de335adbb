package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// tableReader reads a file with an embedded schema.
type tableReader struct {
	source  *Source
	name    string
	file    *os.File
	rows    format.Rows
	memory  *memory.Account
	builder *batch.Builder
	broken  error // the error that ended the last fetch early
	about   []frame.Column
	emitted bool // a batch has been returned

	start   format.Place // of the current fetch
	cursors []*columnCursor
}

// tableOpener returns a SourceConfig.Rows that reads the given columns of files in a format.
func tableOpener(name string, columns *schema.Schema, options format.Options) func(*os.File, format.Place, *memory.Account) (format.Rows, error) {
	return func(f *os.File, after format.Place, account *memory.Account) (format.Rows, error) {
		sized, err := formats.OpenFile(f)
		if err != nil {
			return nil, err
		}
		if sized.Bytes == 0 && after == (format.Place{}) {
			return noRows{}, nil
		}
		t, err := formats.OpenTable(name, sized)
		if err != nil {
			return nil, err
		}
		o := options
		o.Memory = account
		return t.Rows(columns, o, after)
	}
}

// noRows is the content of a file of zero bytes, which has no header or footer to read.
type noRows struct{}

func (noRows) Read(*batch.Builder, int, func(format.BadRow)) error { return io.EOF }

func (noRows) Place() format.Place { return format.Place{} }

func (s *Source) openTable(ctx context.Context, name string, after connector.Position) (*tableReader, error) {
	if name == Stdio && s.cfg.Bucket == nil {
		return nil, fmt.Errorf("%w: this format cannot be read from standard input; specify a file instead of -", connector.ErrPermanent)
	}
	var place format.Place
	if after != nil {
		if err := json.Unmarshal(after, &place); err != nil {
			return nil, fmt.Errorf("position %.100q: %w", after, err)
		}
		if place.Block < 0 || place.Row < 0 || place.Rows < place.Row {
			return nil, fmt.Errorf("invalid file position %.100q", after)
		}
	}
	f, err := s.onDisk(ctx, name)
	if err != nil {
		return nil, err
	}
	r := &tableReader{source: s, name: name, file: f, memory: decoderAccount(s.cfg.Memory), builder: batch.NewBuilder(s.cfg.Schema)}
	if r.rows, err = s.cfg.Rows(f, place, r.memory); err == nil {
		r.about, err = s.about(ctx, name)
	}
	if err != nil {
		return nil, errors.Join(lastingTable(err), r.Close())
	}
	return r, nil
}

// lastingTable marks errors in the file's content as permanent.
func lastingTable(err error) error {
	if failing := (*fs.PathError)(nil); errors.As(err, &failing) || errors.As(err, new(*memory.LimitError)) {
		return lasting(err)
	}
	return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
}

// stepRows is the number of rows that are read between size checks.
const stepRows = 512

// Next returns the next rows as one batch.
func (r *tableReader) Next(ctx context.Context) (connector.Fetch, error) {
	if err := ctx.Err(); err != nil {
		return connector.Fetch{}, err
	}
	var fetch connector.Fetch
	r.start = r.rows.Place()
	limit := fetchsize.From(ctx)
	for r.broken == nil && r.builder.Len() < connector.MaxBatchRows && fetch.Bytes < connector.MaxBatchBytes && len(fetch.Rejected) < stepRows && !limit.Reached(r.builder.Len()) {
		before := r.builder.Len()
		err := r.rows.Read(r.builder, min(stepRows, limit.Room(before)), func(bad format.BadRow) {
			fetch.Rejected = append(fetch.Rejected, r.reject(bad))
		})
		describe(r.builder, r.about, r.builder.Len()-before)
		if err != nil && !errors.Is(err, io.EOF) {
			err = fmt.Errorf("read %s: %w", r.name, lastingTable(err))
		}
		r.broken, fetch.Bytes = err, r.builder.Rows.Size()
		if r.builder.Len() == before && ctx.Err() != nil { // ranges can exclude any number of rows
			break
		}
	}
	if r.builder.Len() > 0 {
		fetch.Batch = r.builder.Finish(r.name, 0)
		if !r.emitted {
			r.emitted = true
			r.source.checkPartitions(r.name, &fetch)
		}
	}
	if fetch.Batch == nil && len(fetch.Rejected) == 0 && r.broken != nil {
		return connector.Fetch{}, r.broken
	}
	fetch.After, fetch.Drained = r.Position(), r.broken != nil
	return fetch, nil
}

func (r *tableReader) reject(bad format.BadRow) connector.Rejected {
	return connector.Rejected{
		Record:   connector.Raw{Value: bytes.Clone(bad.Value), TimeMicros: batch.NoTime, Topic: r.name, Sequence: uint64(bad.Number), File: r},
		Opaque:   true,
		Reason:   bad.Why.Error(),
		Position: r.name + ":" + strconv.FormatInt(bad.Number, 10),
	}
}

// Position returns the reader's position.
func (r *tableReader) Position() connector.Position {
	p, err := json.Marshal(r.rows.Place())
	if err != nil {
		panic("cannot encode the position of the file source: " + err.Error())
	}
	return p
}

// Close closes the file.
func (r *tableReader) Close() error {
	for _, c := range r.cursors {
		c.close()
	}
	r.memory.Close()
	return r.file.Close()
}

// keep buffers the rows of a batch for the open file. The file is encoded when it is closed, so it is complete wherever its rows came from.
func (w *writer) keep(b *batch.Batch) error {
	if b.Kinds != nil {
		for i := range b.Len() {
			if b.Kind(b.Row(i)) != batch.Insert {
				return fmt.Errorf("cannot write to %s: %w: this format does not support updates and deletes", w.sink.cfg.Path, connector.ErrPermanent)
			}
		}
	}
	w.open = rowbuffer.Append(w.open, b)
	return nil
}

// table encodes the buffered rows as a file.
func (w *writer) table(rows []byte) ([]byte, error) {
	var out bytes.Buffer
	t, err := w.sink.cfg.NewTable(&out)
	if err != nil {
		return nil, err
	}
	if err := rowbuffer.Each(rows, w.sink.cfg.Schema, func(b *batch.Batch) error { return t.Write(b.Columns, b.Len()) }); err != nil {
		return nil, err
	}
	if err := t.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// whole returns the final content of the open file.
func (w *writer) whole() ([]byte, error) {
	if w.sink.cfg.NewTable == nil {
		return w.sink.cfg.Compression.pack(w.open)
	}
	text, err := w.table(w.open)
	if err != nil {
		return nil, fmt.Errorf("cannot write to %s: %w: %w", w.sink.cfg.Path, connector.ErrPermanent, err)
	}
	return text, nil
}
