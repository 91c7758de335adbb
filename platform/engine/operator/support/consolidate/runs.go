package consolidate

import (
	"bufio"
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/platform/engine/operator"
)

// An entry in a run, with little-endian numbers:
//
//	| order 8 | count 8 | time 8 | lengths of ID, Before and Row, 4 each | retracted 1 | ID | Before | Row |
const headerBytes = 37

// readBytes is the buffer of each run during a merge.
const readBytes = 8 << 10

// runs is a temporary file with sorted sequences of entries.
type runs struct {
	file     *os.File
	size     int64
	sections []*io.SectionReader
}

func (r *runs) write(ctx *operator.Context, entries []*Entry) (err error) {
	if r.file == nil {
		if r.file, err = ctx.CreateSpillFile(); err != nil {
			return err
		}
	}
	start, le := r.size, binary.LittleEndian
	var b []byte
	for i, e := range entries {
		b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, e.order), uint64(e.Count)), uint64(e.Time))
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, uint32(len(e.ID))), uint32(len(e.Before))), uint32(len(e.Row)))
		if b = append(b, 0); e.Retracted {
			b[len(b)-1] = 1
		}
		if b = append(append(append(b, e.ID...), e.Before...), e.Row...); len(b) < chargeBytes && i < len(entries)-1 {
			continue
		}
		if _, err := r.file.Write(b); err != nil {
			return fmt.Errorf("cannot write to a spill file: %w", err)
		}
		r.size, b = r.size+int64(len(b)), b[:0]
	}
	r.sections = append(r.sections, io.NewSectionReader(r.file, start, r.size-start))
	return nil
}

// combine visits one entry per ID. The runs must be sorted by ID.
func (r *runs) combine(visit func(*Entry) error) error {
	var last *Entry
	err := r.merge(byID, func(e *Entry) error {
		previous := last
		if last = e; previous == nil {
			return nil
		}
		if !bytes.Equal(previous.ID, e.ID) {
			return visit(previous)
		}
		e.Before, e.Count = previous.Before, previous.Count+e.Count
		return nil
	})
	if err != nil || last == nil {
		return err
	}
	return visit(last)
}

// merge visits the entries of all runs in order. The visitor can keep them. The runs can be read only once.
func (r *runs) merge(compare func(a, b *Entry) int, visit func(*Entry) error) error {
	h := &cursors{compare: compare}
	for _, section := range r.sections {
		if err := h.advance(&cursor{run: bufio.NewReaderSize(section, readBytes)}); err != nil {
			return err
		}
	}
	for h.Len() > 0 {
		c := h.list[0]
		heap.Pop(h)
		if err := visit(c.entry); err != nil {
			return err
		}
		if err := h.advance(c); err != nil {
			return err
		}
	}
	return nil
}

func (r *runs) close() {
	if r.file != nil {
		_ = r.file.Close() // the file is unlinked, and its content is no longer required
	}
	*r = runs{}
}

type cursor struct {
	run    *bufio.Reader
	header [headerBytes]byte
	entry  *Entry
}

// cursors is a heap of the runs that have entries left.
type cursors struct {
	list    []*cursor
	compare func(a, b *Entry) int
}

func (h *cursors) Len() int           { return len(h.list) }
func (h *cursors) Less(i, j int) bool { return h.compare(h.list[i].entry, h.list[j].entry) < 0 }
func (h *cursors) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }

func (h *cursors) Push(x any) {
	c, _ := x.(*cursor)
	h.list = append(h.list, c)
}

func (h *cursors) Pop() any {
	c := h.list[len(h.list)-1]
	h.list = h.list[:len(h.list)-1]
	return c
}

// advance reads the next entry of a run, and adds the run to the heap unless it has ended.
func (h *cursors) advance(c *cursor) error {
	header, le := c.header[:], binary.LittleEndian
	if _, err := io.ReadFull(c.run, header); errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return fmt.Errorf("cannot read a spill file: %w", err)
	}
	id, before, row := int(le.Uint32(header[24:])), int(le.Uint32(header[28:])), int(le.Uint32(header[32:]))
	data := make([]byte, id+before+row)
	if _, err := io.ReadFull(c.run, data); err != nil {
		return fmt.Errorf("cannot read a spill file: %w", err)
	}
	c.entry = &Entry{
		order: le.Uint64(header), Count: int64(le.Uint64(header[8:])), Time: int64(le.Uint64(header[16:])), Retracted: header[36] == 1,
		ID: data[:id], Before: data[id : id+before], Row: data[id+before:],
	}
	heap.Push(h, c)
	return nil
}
