package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// position is where a reader stands in a file, counted in bytes before
// compression; in bytes of the text where that is not in UTF-8.
type position struct {
	Offset int64 `json:"offset"`
	Line   int64 `json:"line"` // lines read
}

func parsePosition(data connector.Position) (position, error) {
	var p position
	if err := json.Unmarshal(data, &p); err != nil {
		return p, fmt.Errorf("position %.100q: %w", data, err)
	}
	if p.Offset < 0 || p.Line < 0 {
		return p, fmt.Errorf("invalid position %.100q: the value is negative", data)
	}
	return p, nil
}

func (p position) encode() connector.Position {
	b := append(make([]byte, 0, 64), `{"offset":`...)
	b = strconv.AppendInt(b, p.Offset, 10)
	b = append(b, `,"line":`...)
	b = strconv.AppendInt(b, p.Line, 10)
	return append(b, '}')
}

type reader struct {
	source   *Source
	cfg      SourceConfig
	name     string
	file     handle // nil for standard input
	packed   bool
	unpacker *zstdReader // nil for other files
	pump     *pump       // of standard input
	text     *textfile.Reader
	rows     *rowdecoder.Decoder // nil before begin
	record   format.Record       // at hand
	broken   error               // what ended the last fetch early
	about    []frame.Column      // metadata
	layout   *textLayout         // nil until a record is rejected
	emitted  bool                // a batch has been returned
}

func (s *Source) open(ctx context.Context, name string, after connector.Position, size int64) (*reader, error) {
	r := &reader{source: s, cfg: s.cfg, name: name, record: format.Record{TimeMicros: format.NoTime}}
	from := position{}
	if after != nil {
		var err error
		if from, err = parsePosition(after); err != nil {
			return nil, err
		}
	}
	var err error
	if name != Stdio || s.cfg.Bucket != nil {
		r.file, err = s.handle(ctx, name, size)
	}
	if f, local := r.file.(diskFile); local && size > 0 {
		r.file = filePrefix{io.NewSectionReader(f, 0, size), f}
	}
	if err == nil {
		err = r.start(from)
	}
	if err == nil {
		r.about, err = s.about(ctx, name)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *reader) start(from position) error {
	var in io.Reader
	if r.file == nil {
		if from.Offset > 0 {
			return fmt.Errorf("%w: cannot resume reading from standard input at byte %d; restart from the beginning, or read from a file", connector.ErrPermanent, from.Offset)
		}
		r.pump = newPump(r.cfg.Stdin)
		in = r.pump
	} else {
		var err error
		if in, err = r.unpack(); err != nil {
			return err
		}
	}
	o := r.cfg.Text
	o.Schema, o.Stored = r.cfg.Records, r.file != nil
	if o.Generated = sinkFile.MatchString(r.name) && !strings.Contains(filepath.Base(r.name), ".raw"); o.Generated {
		o.Encoding = ""         // sinks write UTF-8
		if r.cfg.ExactStrings { // sinks quote an empty string
			o.Said.EmptyText = false
		}
	}
	var err error
	if r.text, err = textfile.New(in, o); err != nil {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	if r.pump != nil {
		return nil // its first line may be long in coming: Next waits for it
	}
	if err := r.begin(); err != nil {
		return err
	}
	return r.skip(from)
}

// tables are the formats of files that are no text, by how they begin.
var tables = map[string]string{"PAR1": "parquet", "Obj\x01": "avro"}

// unpack reads compressed files, which are known by their first bytes: programs that
// fetch files unpack them, and leave the name as it was.
func (r *reader) unpack() (io.Reader, error) {
	head := make([]byte, 4)
	n, err := io.ReadFull(r.file, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, err
	}
	if of := tables[string(head[:n])]; of != "" && (!sinkFile.MatchString(r.name) || strings.HasSuffix(r.name, of)) {
		return nil, fmt.Errorf("%w: this is not a text file; set format to %s", connector.ErrPermanent, of)
	}
	in := io.MultiReader(bytes.NewReader(head[:n]), r.file)
	switch {
	case bytes.HasPrefix(head[:n], gzipMagic):
		r.packed = true
		return gzip.NewReader(in)
	case bytes.Equal(head[:n], zstdMagic):
		r.packed = true
		z, err := newZstdReader(in, r.cfg.Memory)
		if err != nil {
			return nil, err
		}
		r.unpacker = z
		return z, nil
	}
	return in, nil
}

var gzipMagic, zstdMagic = []byte{0x1f, 0x8b}, []byte{0x28, 0xb5, 0x2f, 0xfd}

// begin reads what stands before the first record, and makes the decoder.
func (r *reader) begin() error {
	if err := r.text.Begin(); err != nil {
		if failing := (*fs.PathError)(nil); errors.As(err, &failing) || r.pump != nil && errors.Is(err, context.Canceled) {
			return err
		}
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	said := r.text.Said()
	said.Encoding = "" // the text is in UTF-8 by now
	decoder, err := r.cfg.NewDecoder(said)
	if err != nil {
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	cfg := rowdecoder.Config{Origin: r.name}
	if len(r.cfg.Metadata) > 0 {
		cfg.Complete = r.appendMetadata
	}
	r.rows = rowdecoder.New(batch.NewBuilder(r.cfg.Schema), decoder, cfg)
	if notes := r.text.Notes(); len(notes) > 0 && r.cfg.Log != nil {
		r.cfg.Log.Info("reading a file", "file", r.name, "found", strings.Join(notes, "; "))
	}
	return nil
}

// skip goes to the position; files that are compressed or not in UTF-8 are read up to it.
func (r *reader) skip(to position) error {
	at, _ := r.text.Position()
	if to.Offset <= at {
		return nil
	}
	if !r.packed && r.text.Seekable() {
		size, err := r.file.size()
		if err != nil {
			return err
		}
		if size < to.Offset {
			return r.lost(to, size)
		}
		if _, err := r.file.Seek(to.Offset, io.SeekStart); err != nil {
			return err
		}
		r.text.Continue(r.file, to.Offset, to.Line)
		return nil
	}
	err := r.text.SkipTo(to.Offset, to.Line)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		end, _ := r.text.Position()
		return r.lost(to, end)
	}
	return err
}

func (r *reader) lost(at position, size int64) error {
	return &connector.DataLost{Split: r.name, From: uint64(size), To: uint64(at.Offset),
		Reason: fmt.Sprintf("the file has %d bytes but was already read up to byte %d: it was truncated or replaced", size, at.Offset)}
}

// Next gives the next records as one batch.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if r.broken != nil {
		return connector.Fetch{}, r.broken
	}
	if err := ctx.Err(); err != nil {
		return connector.Fetch{}, err
	}
	if r.pump != nil {
		r.pump.done = ctx.Done()
	}
	if r.rows == nil {
		if err := r.begin(); err != nil {
			return connector.Fetch{}, fmt.Errorf("read %s: %w", r.name, err)
		}
	}
	var fetch connector.Fetch
	begin, at := int64(0), int64(0)
	begin, _ = r.text.Position()
	limit := fetchsize.From(ctx)
	for taken := 0; taken < connector.MaxBatchRows && at-begin < connector.MaxBatchBytes && !limit.Reached(taken); taken++ {
		rec, err := r.text.Next()
		at, _ = r.text.Position()
		if errors.Is(err, context.Canceled) { // of a wait for standard input
			if r.rows.Len() == 0 && len(fetch.Rejected) == 0 {
				return fetch, err
			}
			break
		}
		if err != nil {
			r.broken = r.ending(err)
			break
		}
		if err = rec.Err; err == nil && r.text.RepeatsHeader(rec.Value) {
			err = errRepeatedHeader
		} else if err == nil {
			r.record.Value = rec.Value
			err = r.rows.Decode(&r.record, connector.Offset{Sequence: uint64(rec.Number)})
		}
		if err != nil {
			if format.Blank(err) {
				continue
			}
			fetch.Rejected = append(fetch.Rejected, r.reject(rec, err))
			continue
		}
		// A pipe gives what it has: the next record may be long in coming.
		if r.pump != nil && !r.text.Buffered() {
			break
		}
	}
	r.rows.Take(&fetch)
	if fetch.Batch != nil && !r.emitted {
		r.emitted, fetch.Warning = true, r.misnamedColumn()
		r.source.checkPartitions(r.name, &fetch)
	}
	fetch.Bytes = int(at - begin)
	fetch.After = r.Position()
	fetch.Drained = r.broken != nil
	if fetch.Batch == nil && len(fetch.Rejected) == 0 && r.broken != nil {
		return connector.Fetch{}, r.broken
	}
	return fetch, nil
}

// appendMetadata implements rowdecoder.Config.Complete.
func (r *reader) appendMetadata(_ *format.Record, rows int, _ []batch.Kind) error {
	describe(r.rows.Builder, r.about, rows)
	return nil
}

// ending says where reading ended.
func (r *reader) ending(err error) error {
	if errors.Is(err, io.EOF) {
		return err
	}
	_, number := r.text.Position()
	if failing := (*fs.PathError)(nil); r.packed && !errors.As(err, &failing) && !errors.As(err, new(*memory.LimitError)) {
		err = fmt.Errorf("%w: %w", gzip.ErrHeader, err) // of whatever has packed it
	}
	return fmt.Errorf("cannot read %s at line %d: %w", r.name, number+1, lasting(err))
}

func (r *reader) reject(rec textfile.Record, err error) connector.Rejected {
	record := format.Record{Value: bytes.Clone(rec.Value), TimeMicros: format.NoTime}
	rejected := r.rows.Reject(&record, connector.Offset{Sequence: uint64(rec.Number)}, r.name+":"+strconv.FormatInt(rec.Number, 10), err)
	if rejected.Opaque = rec.Err != nil; !rejected.Opaque {
		rejected.Record.File = r.textLayout()
	}
	return rejected
}

// Position is where the reader stands.
func (r *reader) Position() connector.Position {
	offset, line := r.text.Position()
	return position{offset, line}.encode()
}

// Close closes the file.
func (r *reader) Close() error {
	if r.pump != nil {
		close(r.pump.gone)
		r.pump = nil
	}
	if r.unpacker != nil {
		r.unpacker.Close()
		r.unpacker = nil
	}
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file = nil
	return err
}
