package avro

import (
	stdbinary "encoding/binary"
	"hash/crc32"
	"io"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
)

// blockBytes is the uncompressed size at which a container block is full.
const blockBytes = 64 << 10

// Writer writes a container file with snappy compression, which all libraries support.
type Writer struct {
	out     io.Writer
	encoder *Encoder
	sync    [syncBytes]byte
	block   []byte
	records int64
	packed  []byte
	err     error
}

// NewWriter starts a container file for a schema's rows.
func NewWriter(out io.Writer, s *schema.Schema, o format.Options) (*Writer, error) {
	if o.Schema == "" {
		var err error
		if o.Schema, err = SchemaOf(s); err != nil {
			return nil, err
		}
	}
	w := &Writer{out: out}
	var err error
	if w.encoder, err = NewEncoder(s, o, false); err != nil {
		return nil, err
	}
	// The sync marker only has to be rare within blocks. Deriving it makes the same rows produce the same file.
	stdbinary.LittleEndian.PutUint64(w.sync[:], xxhash.Sum64String(o.Schema))
	stdbinary.LittleEndian.PutUint64(w.sync[8:], xxhash.Sum64String(o.Schema+"\n"))
	head := appendLong([]byte(Magic), 2)
	for _, s := range []string{"avro.schema", o.Schema, "avro.codec", "snappy"} {
		head = append(appendLong(head, int64(len(s))), s...)
	}
	_, err = out.Write(append(append(head, 0), w.sync[:]...))
	return w, err
}

// Write implements format.TableWriter.
func (w *Writer) Write(cols []frame.Column, rows int) error {
	for i := range rows {
		if err := w.encoder.Check(cols, i); err != nil {
			return err
		}
		w.block = w.encoder.Append(w.block, cols, i)
		if w.records++; len(w.block) >= blockBytes {
			w.flush()
		}
	}
	return w.err
}

func (w *Writer) flush() {
	if w.records == 0 || w.err != nil {
		return
	}
	w.packed = s2.EncodeSnappy(w.packed[:cap(w.packed)], w.block)
	w.packed = stdbinary.BigEndian.AppendUint32(w.packed, crc32.ChecksumIEEE(w.block))
	head := appendLong(appendLong(nil, w.records), int64(len(w.packed)))
	for _, part := range [][]byte{head, w.packed, w.sync[:]} {
		if w.err == nil {
			_, w.err = w.out.Write(part)
		}
	}
	w.block, w.records = w.block[:0], 0
}

// Close implements format.TableWriter.
func (w *Writer) Close() error {
	w.flush()
	return w.err
}
