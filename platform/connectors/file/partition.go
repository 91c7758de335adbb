package file

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// maxFolders bounds the directories in which a writer has open files.
const maxFolders = 10_000

// partitioned writes rows to directories that are named after some of their columns, such as city=Oslo/day=2026-01-01/.
// The files do not contain these columns. Each directory has its own writer, and all files of a checkpoint form one
// transaction.
type partitioned struct {
	sink      *Sink
	id        connector.WriterID
	folders   map[string]*folder
	touched   []*folder // by the current batch
	columns   []frame.Column
	name      []byte
	ended     bool
	longNames *bool // whether directory names can exceed maxNameBytes; nil until one does
}

type folder struct {
	*writer
	rows []int32   // of the current batch
	last time.Time // when it last received rows
}

// open returns the writer of a directory.
func (p *partitioned) open(ctx context.Context, name string) (*folder, error) {
	if f := p.folders[name]; f != nil {
		return f, nil
	}
	if len(p.folders) >= maxFolders {
		return nil, fmt.Errorf("cannot write to %s: %w: the sink reached the limit of %d partitions with open files; partition by columns with fewer distinct values, or reduce roll_interval", p.sink.cfg.Path, connector.ErrPermanent, maxFolders)
	}
	w, err := p.sink.below(name).Open(ctx, p.id)
	if err != nil {
		return nil, err
	}
	f := &folder{writer: w.(*writer), last: time.Now()}
	p.folders[name] = f
	return f, nil
}

// Hooks implements connector.HookProvider.
func (p *partitioned) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Ripe: p.Ripe, Finish: p.Finish, End: p.End}
}

// Write distributes the rows to their partition directories.
func (p *partitioned) Write(b *batch.Batch) error {
	p.columns = p.columns[:0]
	for i := range b.Columns {
		if !slices.Contains(p.sink.cfg.Partition, Part{Column: i}) {
			p.columns = append(p.columns, b.Columns[i])
		}
	}
	var refused []connector.RefusedRow
	for i := range b.Len() {
		row := b.Row(i)
		p.name = p.appendName(p.name[:0], b, row)
		f := p.folders[string(p.name)]
		if f == nil {
			invalid, err := p.checkLength(p.name)
			if err != nil {
				return err
			}
			if invalid != nil {
				refused = append(refused, connector.RefusedRow{Row: row, Why: invalid})
				continue
			}
			if f, err = p.open(context.Background(), string(p.name)); err != nil {
				return err
			}
		}
		if len(f.rows) == 0 {
			p.touched = append(p.touched, f)
		}
		f.rows = append(f.rows, int32(row))
	}
	var err error
	now := time.Now()
	for _, f := range p.touched {
		f.last = now
		v := b.Retain().View()
		v.Schema = p.sink.cfg.Schema
		v.SetColumns(p.columns, b.Physical())
		copy(v.Select(len(f.rows)), f.rows)
		if err == nil {
			err = f.Write(v)
		}
		if invalid, ok := errors.AsType[*connector.Refused](err); ok {
			refused, err = append(refused, invalid.Rows...), nil
		}
		v.Release()
		f.rows = f.rows[:0]
	}
	p.touched = p.touched[:0]
	if err == nil && len(refused) > 0 {
		slices.SortFunc(refused, func(a, b connector.RefusedRow) int { return a.Row - b.Row })
		return &connector.Refused{Rows: refused}
	}
	return err
}

// reserved lists the characters that are escaped as %XX in directory names, as in Hive.
const reserved = "\"#%'*/:=?\\{}[]^\x7f"

// appendName appends the directory name of a row.
func (p *partitioned) appendName(dst []byte, b *batch.Batch, row int) []byte {
	for _, part := range p.sink.cfg.Partition {
		c := &b.Columns[part.Column]
		dst = appendEscaped(dst, []byte(p.sink.cfg.Rows.Fields[part.Column].Name))
		if part.By != "" {
			dst = append(append(dst, '_'), part.By...)
		}
		dst = append(dst, '=')
		from := len(dst)
		if part.By == "" {
			dst = scalar.AppendText(dst, c, row)
		} else if !c.Null(row) {
			dst = part.By.append(dst, c, row)
		}
		switch text := dst[from:]; {
		case len(text) == 0 && p.sink.cfg.ExactStrings && !c.Null(row):
			dst = append(dst, emptyPartition...)
		case len(text) == 0:
			dst = append(dst, "__DEFAULT_PARTITION__"...)
		case slices.ContainsFunc(text, special) || !utf8.Valid(text):
			dst = appendEscaped(dst[:from], slices.Clone(text))
		case text[0] == '_' && (noPartition[string(text)] || string(text) == emptyPartition):
			dst = slices.Replace(dst, from, from+1, []byte("%5F")...) // it would be read as NULL or empty
		}
		dst = append(dst, '/')
	}
	return dst
}

func special(c byte) bool { return c < ' ' || strings.IndexByte(reserved, c) >= 0 }

// appendEscaped also escapes all bytes beyond ASCII in a value that is not UTF-8, because transactions store names as JSON.
func appendEscaped(dst, text []byte) []byte {
	valid := utf8.Valid(text)
	for _, c := range text {
		if special(c) || !valid && c >= utf8.RuneSelf {
			dst = fmt.Appendf(dst, "%%%02X", c)
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// sorted returns the directory names in order, so that equal output produces equal transactions.
func (p *partitioned) sorted() []string { return slices.Sorted(maps.Keys(p.folders)) }

// emptyFile represents the content of an empty file, because a transaction cannot have empty chunks.
var emptyFile = []byte{'\n'}

// maxPartitionedBytes bounds the open files of all partitions together, unless roll_bytes requires more.
const maxPartitionedBytes = 64 << 20

// excess returns how many bytes must be rolled because the open files are too large together. It leaves half of the
// limit free, so that files are not rolled one at a time.
func (p *partitioned) excess() int {
	total := 0
	for _, f := range p.folders {
		total += len(f.writer.open)
	}
	limit := min(max(maxPartitionedBytes, 2*p.sink.cfg.RollBytes), MaxOpenBytes)
	if total < limit {
		return 0
	}
	return total - limit/2
}

// Buffered implements connector.Buffer.
func (p *partitioned) Buffered() int {
	due := 0
	for _, f := range p.folders {
		due += f.Buffered()
	}
	return max(due, p.excess())
}

// evict marks the largest files to be rolled until the excess is covered.
func (p *partitioned) evict() {
	excess := p.excess()
	if excess == 0 {
		return
	}
	largestFirst := func(a, b *folder) int { return len(b.writer.open) - len(a.writer.open) }
	for _, f := range slices.SortedFunc(maps.Values(p.folders), largestFirst) {
		if excess <= 0 {
			return
		}
		f.evicted = true
		excess -= len(f.writer.open)
	}
}

// Prepare closes the files that are due to roll, in all directories.
func (p *partitioned) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	p.evict()
	all := connector.Transaction{Writer: p.id, Checkpoint: checkpoint}
	var meta txnMeta
	var lastFile string
	for _, name := range p.sorted() {
		f := p.folders[name]
		t, err := f.Prepare(ctx, checkpoint)
		if err != nil {
			return all, err
		}
		if len(t.Chunks) > 0 {
			all.Chunks = append(all.Chunks, t.Chunks...)
			lastFile = name + p.sink.finalName(p.id, checkpoint)
			meta.Names = append(meta.Names, lastFile)
		}
		if len(f.writer.open) > 0 {
			continue
		}
		if after := p.sink.cfg.SuccessAfter; after > 0 {
			if !p.ended && time.Since(f.last) < after {
				continue // it may receive more rows
			}
			// The marker follows the directory's files, so it is created after them.
			all.Chunks, meta.Names = append(all.Chunks, emptyFile), append(meta.Names, name+SuccessName)
		}
		delete(p.folders, name)
	}
	if len(all.Chunks) == 0 {
		return all, nil
	}
	var err error
	all.Marks = p.sink.marksOf(&all, lastFile)
	all.Meta, err = json.Marshal(meta)
	return all, err
}

// Ripe implements connector.WriterHooks.Ripe.
func (p *partitioned) Ripe() bool {
	for _, f := range p.folders {
		if after := p.sink.cfg.SuccessAfter; f.writer.Ripe() || after > 0 && len(f.writer.open) == 0 && time.Since(f.last) >= after {
			return true
		}
	}
	return false
}

// Flush ensures that all written rows are stored in files.
func (p *partitioned) Flush(ctx context.Context) error {
	for _, name := range p.sorted() {
		if err := p.folders[name].Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Finish closes all open files at the next Prepare.
func (p *partitioned) Finish() {
	for _, f := range p.folders {
		f.Finish()
	}
}

// End implements connector.WriterHooks.End. It marks every partition directory as complete.
func (p *partitioned) End() { p.ended = true }

// State returns the open files, each as a length-prefixed directory name and length-prefixed contents.
func (p *partitioned) State() []byte {
	var state []byte
	for _, name := range p.sorted() {
		open := p.folders[name].writer.open
		state = append(binary.AppendUvarint(state, uint64(len(name))), name...)
		state = append(binary.AppendUvarint(state, uint64(len(open))), open...)
	}
	return state
}

var errState = errors.New("the stored state of the in-progress files is corrupt")

// Restore restores the open files.
func (p *partitioned) Restore(state []byte) error {
	next := func() ([]byte, error) {
		n, size := binary.Uvarint(state)
		if size <= 0 || n > uint64(len(state)-size) {
			return nil, fmt.Errorf("cannot restore writer %s: %w", p.id, errState)
		}
		part := state[size : size+int(n)]
		state = state[size+int(n):]
		return part, nil
	}
	for len(state) > 0 {
		name, err := next()
		if err != nil {
			return err
		}
		open, err := next()
		if err != nil {
			return err
		}
		f, err := p.open(context.Background(), string(name))
		if err != nil {
			return err
		}
		if err := f.Restore(open); err != nil {
			return err
		}
	}
	return nil
}

// Recycle does nothing.
func (p *partitioned) Recycle(connector.Transaction) {}

// Close does nothing, because files are written atomically.
func (p *partitioned) Close() error { return nil }

// publishAll creates the files of a transaction in their directories, in order.
func (s *Sink) publishAll(ctx context.Context, t connector.Transaction, names []string) error {
	if len(names) != len(t.Chunks) {
		return fmt.Errorf("%w: the transaction contains %d files but lists %d file names", connector.ErrPermanent, len(t.Chunks), len(names))
	}
	for i, name := range names {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("%w: invalid file name %q", connector.ErrPermanent, name)
		}
		content := t.Chunks[i : i+1]
		if path.Base(name) == SuccessName {
			content = [][]byte{nil}
		}
		if err := s.below(path.Dir(name)).create(ctx, path.Base(name), content); err != nil {
			return err
		}
		connector.ReportProgress(ctx)
	}
	return nil
}
