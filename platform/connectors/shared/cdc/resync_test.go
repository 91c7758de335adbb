package cdc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// model is a database with one table, each of whose versions differs from the previous one in one row. The position is a version.
// Its snapshots are as old or as new as the contract of Chunk allows.
type model struct {
	Log[*model, Position]
	Table
	*rand.Rand

	versions      []map[int64]int64
	changed       []int64 // the key that produced each version
	at, confirmed int     // snapshots contain at least the version confirmed
	place         Position
	in            *Input
	key           []string // nil if the table has none
	contains      int      // the version of its last Scan
}

const modelKeys = 200

type integers struct{}

func (integers) Append(to *frame.ColumnBuilder, text []byte) error {
	n, err := strconv.ParseInt(string(text), 10, 64)
	to.AppendInt64(n)
	return err
}

func (m *model) newRows() *database.RowReader {
	rows := database.NewRowReader("t", schema.MustParse("k:int64,v:int64?"), m.key)
	rows.Columns = []database.Decoder{integers{}, integers{}}
	return rows
}

func texts(key, value int64) [][]byte { return [][]byte{fmt.Append(nil, key), fmt.Append(nil, value)} }

func (m *model) version(n int) map[int64]int64 {
	for len(m.versions) <= n {
		rows, key := maps.Clone(m.versions[len(m.versions)-1]), m.Int64N(modelKeys)
		if rows[key] = int64(len(m.versions)); m.IntN(3) == 0 {
			delete(rows, key)
		}
		m.versions, m.changed = append(m.versions, rows), append(m.changed, key)
	}
	return m.versions[n]
}

func (m *model) Step(context.Context) error {
	for !m.resync.task.Idle() && !m.resync.task.Done() {
		runtime.Gosched()
	}
	m.at, m.Log.Rows = m.at+1, m.Log.Rows+1
	var err error
	rows := m.version(m.at)
	key := m.changed[m.at]
	emit := func(rows map[int64]int64, kind batch.Kind) {
		if value, ok := rows[key]; ok && m.at > m.contains {
			err = errors.Join(err, m.Table.Rows.Row(texts(key, value)))
			m.Table.Rows.EndReadChange(0, 0, 0, kind)
		}
	}
	if _, exists := rows[key]; !exists || m.key == nil {
		emit(m.version(m.at-1), batch.Delete)
	}
	emit(rows, batch.Insert)
	if m.in.Peeked = 1; m.IntN(60) == 0 {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (m *model) PlanChunk(c *Chunk) (func(context.Context) error, error) {
	if c.AwaitCommits {
		m.confirmed = m.at
	}
	n, after := m.confirmed+m.IntN(m.at-m.confirmed+20), int64(-1)
	rows, end := m.version(n), n+m.IntN(20)
	_, _ = fmt.Sscan(strings.Join(c.After, ""), &after)
	c.Rows, c.Reached = m.newRows(), func() bool { return m.at >= end }
	return func(context.Context) error {
		for key := after + 1; key < modelKeys && c.rows < c.Limit; key++ {
			if value, ok := rows[key]; ok {
				c.Add(texts(key, value), c.Rows.Key)
			}
		}
		return nil
	}, nil
}

func (m *model) Save() (any, func()) {
	at := m.at
	return struct{ At int }{at}, func() { m.at = at }
}

func (m *model) Follow(ctx context.Context) error   { return m.Collect(ctx, m.in) }
func (m *model) Place() *Position                   { return &m.place }
func (m *model) SamePlace(p *Position) bool         { return m.place == *p }
func (*model) Name() string                         { return "model" }
func (*model) Explain(err error) error              { return err }
func (*model) Prepare(context.Context) error        { return nil }
func (*model) Recover(context.Context, error) error { return nil }
func (*model) Disconnect()                          {}
func (*model) Cursor() Cursor                       { return Cursor{} }
func (*model) Hold() connector.HoldState            { return connector.BeforeHold }
func (*model) MaintenanceDue() bool                 { return false }
func (*model) AdvanceDue() bool                     { return false }
func (*model) NoteAdvance()                         {}
func (*model) Relation() database.Relation          { return database.Relation{} }
func (*model) Copying() bool                        { return false }
func (*model) CopyNext(context.Context) error       { return nil }
func (*model) Size() (copied, about int64)          { return 0, 0 }
func (*model) ResyncDue() bool                      { return true }
func (m *model) NewScan() Scan                      { return &modelScan{model: m} }
func (*model) NoteResync()                          {}

// restart opens a new reader at a position. The source has received one resync request.
func (m *model) restart(t *testing.T, at connector.Position) {
	t.Helper()
	m.resync.stop()
	var stored struct {
		Position
		At int
	}
	m.Log = Log[*model, Position]{Driver: m, Logger: slog.New(slog.DiscardHandler), Tables: []*model{m}, Shared: true}
	m.Table = Table{Snapshots: true, Requested: 1, At: &m.place, Rows: m.newRows()}
	m.in = NewInput(iotest.OneByteReader(rand.NewChaCha8([32]byte{})))
	if err := m.Open(t.Context(), func() error {
		err := json.Unmarshal(at, &stored)
		m.at, m.place = stored.At, stored.Position
		m.Restore(m, true, false)
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func TestAResyncEmitsOnlyCurrentRowsThroughFailuresAndRestarts(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range 50 {
		m, limit := &model{Rand: r, key: []string{"k"}, versions: []map[int64]int64{{}}, changed: []int64{0}}, &fetchsize.Limit{}
		output, seen, marks := maps.Clone(m.version(300)), map[int64]bool{}, 0
		m.restart(t, connector.Position(`{"At":600}`))
		for m.Progress().Snapshot != "" {
			limit.Begin(1 + r.IntN(4))
			f, err := m.Next(fetchsize.With(t.Context(), limit))
			if err != nil || f.InTransaction {
				t.Fatalf("error %v, checkpoints wait: %t", err, f.InTransaction)
			}
			for row := 0; len(f.Tables) > 0 && f.Tables[0].Batch != nil && row < f.Tables[0].Batch.Len(); row++ {
				b := f.Tables[0].Batch
				switch key, value := b.Columns[0].IntAt(row), b.Columns[1].IntAt(row); b.Kind(row) {
				case frame.KindMark:
					marks++
				case frame.KindSweep:
					maps.DeleteFunc(output, func(key, _ int64) bool { return !seen[key] })
				case batch.Delete:
					delete(output, key)
				default:
					if output[key], seen[key] = value, true; value != m.version(m.at)[key] {
						t.Fatalf("key %d has the value %d at position %d, want %d", key, value, m.at, m.version(m.at)[key])
					}
				}
			}
			if f.Release(); r.IntN(50) == 0 {
				m.restart(t, f.Positions()[0])
			}
		}
		if marks != 1 || !maps.Equal(output, m.version(m.at)) {
			t.Fatalf("after %d marks, got %v, want %v", marks, output, m.version(m.at))
		}
	}
}
