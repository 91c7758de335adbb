package jetstream

import (
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// receiver takes what a scatter has sorted.
type receiver interface {
	frame(partition int, a *accumulator) error
	record(partition int, r record) error
}

// scatter sorts rows into the partitions of a topic and gathers them to frames.
type scatter struct {
	cfg        SinkConfig
	key        int             // column of the key, or -1
	rowKey     *rowkey.Encoder // in place of it; nil: the key is the column
	way        *way            // of records without a key; nil: they go round robin
	fixed      int
	encoder    format.Encoder       // nil: typed columns, or raw
	changes    format.ChangeEncoder // the encoder, where its records say what a row does
	large      int                  // bytes from which on a row has a frame of its own: if that is refused, no other row is
	sizes      frame.Encoder
	partitions []*accumulator
	rows       [][]int32 // per partition, of the batch at hand
	rotation   int       // partition of records without a key
	keyText    []byte
	value      []byte
	refused    *connector.Refused // rows of the batch at hand; nil: none
}

// newScatter makes one for a server that takes messages up to a limit.
func newScatter(cfg SinkConfig, maxPayload int64) *scatter {
	s := &scatter{cfg: cfg, key: -1, fixed: fixedBytes(cfg.Schema), large: int(maxPayload / 2)}
	if cfg.NewEncoder != nil && !cfg.Raw {
		s.encoder = cfg.NewEncoder()
		s.changes, _ = s.encoder.(format.ChangeEncoder)
	}
	if cfg.NewKey != nil {
		s.rowKey = cfg.NewKey()
	} else if cfg.Key != "" {
		s.key = cfg.Schema.Index(cfg.Key)
	} else if cfg.Raw {
		s.key = rawKey
	}
	if cfg.Mode == connector.Retract && s.key < 0 && s.rowKey == nil {
		s.way = newWay(cfg.Schema, cfg.Way)
	}
	stored := cfg.Schema
	if s.encoder != nil {
		stored = schema.Raw()
	}
	most := int64(frameTarget)
	if cfg.Topic.FrameBytes > 0 {
		most = int64(cfg.Topic.FrameBytes)
	}
	most = min(most, maxPayload/4) // its last row may be nearly a large one
	s.partitions = make([]*accumulator, cfg.Topic.Partitions)
	s.rows = make([][]int32, cfg.Topic.Partitions)
	for i := range s.partitions {
		s.partitions[i] = newAccumulator(stored, int(most))
	}
	return s
}

// write hands all rows on but those that fit into no message; a *connector.Refused names these.
func (s *scatter) write(b *batch.Batch, to receiver) error {
	if len(b.Columns) != len(s.cfg.Schema.Fields) {
		return fmt.Errorf("cannot write to topic %s: the batch has columns %s, expected %s", s.cfg.Topic.Name, b.Schema, s.cfg.Schema)
	}
	s.refused = nil
	var err error
	if s.encoder == nil && s.cfg.Topic.Layout == Frames {
		err = s.columns(b, to)
	} else {
		err = s.records(b, to)
	}
	s.rotate()
	if err == nil && s.refused != nil {
		return s.refused
	}
	return err
}

var errNoKey = errors.New("a key column is null, but upserts require a key")

func (s *scatter) records(b *batch.Batch, to receiver) error {
	upserts := s.cfg.Mode == connector.Upsert
	if s.rowKey != nil {
		s.rowKey.Load(b.Columns)
	}
	s.way.load(b.Columns)
	for i := range b.Len() {
		row := b.Row(i)
		if b.Kind(row) != batch.Insert && !upserts && s.changes == nil {
			return fmt.Errorf("cannot write to topic %s: %w: this format does not support updates and deletes; set format to columns", s.cfg.Topic.Name, connector.ErrPermanent)
		}
		if !batch.TakesBack(b.Kind(row)) {
			if err := format.Check(s.encoder, b.Columns, row); err != nil {
				s.refuseRow(row, err)
				continue
			}
		}
		r, partition := s.makeRecord(b, row)
		if upserts && r.key == nil {
			s.refuseRow(row, errNoKey)
			continue
		}
		var err error
		if s.cfg.Topic.Layout == Records {
			err = to.record(partition, r)
		} else {
			err = s.gather(partition, &r, to)
		}
		if err := s.refuse(row, err); err != nil {
			return err
		}
	}
	return nil
}

// refuse notes a row that fits into no message; other errors stay.
func (s *scatter) refuse(row int, err error) error {
	if !errors.Is(err, errTooLarge) {
		return err
	}
	s.refuseRow(row, err)
	return nil
}

func (s *scatter) refuseRow(row int, why error) {
	if s.refused == nil {
		s.refused = &connector.Refused{}
	}
	s.refused.Rows = append(s.refused.Rows, connector.RefusedRow{Row: row, Why: fmt.Errorf("cannot write the row to topic %s: %w", s.cfg.Topic.Name, why)})
}

// gather adds a record to its partition's frame.
func (s *scatter) gather(partition int, r *record, to receiver) error {
	a := s.partitions[partition]
	alone := len(r.key)+len(r.value) > s.large
	if alone {
		if err := s.end(partition, to); err != nil {
			return err
		}
	}
	a.addRecord(r)
	if alone {
		return to.frame(partition, a)
	}
	if a.full() {
		return s.end(partition, to)
	}
	return nil
}

// end closes a partition's frame. All of its rows fit into messages.
func (s *scatter) end(partition int, to receiver) error {
	err := to.frame(partition, s.partitions[partition])
	if errors.Is(err, errTooLarge) {
		return fmt.Errorf("cannot write to topic %s: %w: %s", s.cfg.Topic.Name, connector.ErrPermanent, err.Error())
	}
	return err
}

// columns copies typed columns, column by column for each partition.
func (s *scatter) columns(b *batch.Batch, to receiver) error {
	for p := range s.rows {
		s.rows[p] = s.rows[p][:0]
	}
	for i := range b.Len() {
		row := b.Row(i)
		p := s.partitionOf(b, row)
		s.rows[p] = append(s.rows[p], int32(row))
	}
	large := s.largeRows(b)
	for p, rows := range s.rows {
		a := s.partitions[p]
		for len(rows) > 0 {
			some := rows
			if large != nil {
				if at := slices.IndexFunc(rows, func(row int32) bool { return large[row] }); at >= 0 {
					some = rows[:at]
				}
			}
			if len(some) == 0 {
				if err := s.end(p, to); err != nil {
					return err
				}
				a.add(b, rows[:1], s.fixed)
				if err := s.refuse(int(rows[0]), to.frame(p, a)); err != nil {
					return err
				}
				rows = rows[1:]
				continue
			}
			left := a.add(b, some, s.fixed)
			rows = rows[len(some)-len(left):]
			if a.full() {
				if err := s.end(p, to); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// largeRows finds the rows that have a frame of their own; nil in nearly all batches.
func (s *scatter) largeRows(b *batch.Batch) map[int32]bool {
	total := 0
	for i := range b.Columns {
		total += b.Columns[i].Size()
	}
	if total <= s.large {
		return nil
	}
	var found map[int32]bool
	for _, rows := range s.rows {
		for i, row := range rows {
			size := 0
			if s.cfg.Schema.Nested() {
				size = s.sizes.Size(s.cfg.Schema, b.Columns, rows[i:i+1], 1)
			} else {
				size = variableBytes(b.Columns, int(row))
			}
			if size > s.large {
				if found == nil {
					found = map[int32]bool{}
				}
				found[row] = true
			}
		}
	}
	return found
}

// rotate sends the next records without a key elsewhere.
func (s *scatter) rotate() { s.rotation = (s.rotation + 1) % len(s.partitions) }

func (s *scatter) keyOf(b *batch.Batch, row int) []byte {
	if s.rowKey != nil {
		var whole bool
		if s.keyText, whole = s.rowKey.Append(s.keyText[:0], row); !whole {
			return nil
		}
		return s.keyText
	}
	if s.key < 0 {
		return nil
	}
	c := &b.Columns[s.key]
	if c.Null(row) || c.Type.Kind.VarLen() {
		return nullableBytes(c, row)
	}
	s.keyText = scalar.AppendText(s.keyText[:0], c, row)
	return s.keyText
}

func (s *scatter) partitionOf(b *batch.Batch, row int) int {
	if s.cfg.Partition != nil {
		return s.cfg.Partition(row)
	}
	key := s.keyOf(b, row)
	if key == nil {
		return s.rotation
	}
	return Partition(key, len(s.partitions))
}

// makeRecord gives a row as a record, whose slices hold until the next one.
func (s *scatter) makeRecord(b *batch.Batch, row int) (record, int) {
	r := record{key: s.keyOf(b, row), timeMicros: b.Time(row)}
	partition := s.rotation
	if s.cfg.Partition != nil {
		partition = s.cfg.Partition(row)
	} else if r.key != nil {
		partition = Partition(r.key, len(s.partitions))
	} else if s.way != nil {
		partition = Partition(s.way.of(b.Columns, row), len(s.partitions))
	}
	own := b.Columns[:len(b.Columns)-len(s.cfg.Metadata)]
	switch kind := b.Kind(row); {
	case s.cfg.Mode == connector.Upsert && batch.TakesBack(kind):
		r.value = nil
	case s.changes != nil:
		s.value = s.changes.AppendChange(s.value[:0], own, row, kind)
		r.value = s.value
	case s.encoder != nil:
		if s.value = s.encoder.Append(s.value[:0], own, row); s.value == nil {
			s.value = []byte{} // nil is a tombstone
		}
		r.value = s.value
	default:
		readRawRow(b.Columns, row, &r)
	}
	s.wear(&r, b, row)
	if len(r.value) == 0 && r.value != nil && r.key != nil && s.cfg.MarkEmpty {
		r.setHeader(rowkey.EmptyHeader, []byte(rowkey.EmptyRow))
	}
	if s.rowKey != nil && s.rowKey.Ambiguous(r.key) {
		r.setHeader(rowkey.FormHeader, []byte(rowkey.Raw))
	}
	if r.timeMicros == batch.NoTime {
		r.timeMicros = nowMicros()
	}
	return r, partition
}

// readRawRow fills value, time and headers from the columns of a plain byte stream.
func readRawRow(cols []frame.Column, row int, r *record) {
	r.value = nullableBytes(&cols[rawValue], row)
	if r.timeMicros == batch.NoTime {
		r.timeMicros = cols[rawTime].IntAt(row)
	}
	r.headers = rawRowHeaders(&cols[rawHeaders], row)
}

func rawRowHeaders(c *frame.Column, row int) map[string][]byte {
	if c.Null(row) {
		return nil
	}
	from, to := c.Span(row)
	if from == to {
		return nil
	}
	entries := &c.Children[0]
	headers := make(map[string][]byte, to-from)
	for i := from; i < to; i++ {
		headers[string(entries.Children[0].BytesAt(i))] = entries.Children[1].BytesAt(i)
	}
	return headers
}

func (s *scatter) flush(to receiver) error {
	for p := range s.partitions {
		if err := s.end(p, to); err != nil {
			return err
		}
	}
	return nil
}
