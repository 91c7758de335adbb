package mirrorsinktest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// modelRow has values by column ID. A missing one is NULL.
type modelRow map[int]string

// modelTable is a source table. Its columns 1 and 2 are unique and are never dropped.
type modelTable struct {
	mirror.Table
	rows   map[int]modelRow
	lastID int
	unread []int // by the running snapshot; nil if there is none
}

type model struct {
	*Harness
	random *rand.Rand
}

const modelKeys = 400

// Model applies random DML, DDL and resyncs with failures around each commit, and compares the tables with maps.
func Model(t *testing.T, db Database, seed uint64, checkpoints int) {
	m := &model{New(t, db), rand.New(rand.NewPCG(seed, 0))}
	m.Config.OnDrop, m.Config.WindowBytes = []string{mirror.KeepDropped, mirror.DropDropped}[seed%2], 1<<(12+m.random.IntN(8))
	m.Restart()
	var tables []*modelTable
	for i, key := range []string{"a", "a b", ""} {
		tables = append(tables, m.create(fmt.Sprint("t", i), key))
	}
	for range checkpoints {
		var all []connector.Transaction
		for range 1 + m.random.IntN(2) {
			for range 1 + m.random.IntN(8) {
				m.step(tables[m.random.IntN(len(tables))])
			}
			all = append(all, m.prepare())
		}
		m.publishWithFailures(all)
		m.ExpectStale()
		for _, table := range tables {
			m.compare(table)
		}
	}
}

func (m *model) publishWithFailures(all []connector.Transaction) {
	killed := errors.New("killed")
	for {
		place := []string{failpoint.SinkChunkPublished, failpoint.SinkAckLost}[m.random.IntN(2)]
		disarm := failpoint.Arm(place, 1+m.random.IntN(4), func() error { return killed })
		err := m.publishSpilled(all)
		if disarm(); !errors.Is(err, killed) {
			m.must(err)
			m.must(m.Sink.Publish(m.t.Context(), all[0])) // has no effect
			return
		}
		if m.random.IntN(2) == 0 {
			m.Restart()
		}
	}
}

func (m *model) compare(t *modelTable) {
	if t.unread != nil {
		return
	}
	var names, want []string
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	for _, row := range t.rows {
		var values []string
		for _, c := range t.Columns {
			values = append(values, cmp.Or(row[c.ID], "null"))
		}
		want = append(want, strings.Join(values, " "))
	}
	m.Expect("SELECT "+strings.Join(names, ", ")+" FROM @."+t.Name, want...)
}

func (m *model) create(name, key string) *modelTable {
	t := &modelTable{Table: *m.Table(name, key, "1 a int32 integer", "2 b utf8 varchar(20)", "3 c utf8 text", "4 d utf8 text"), rows: map[int]modelRow{}, lastID: 4}
	m.modify(t, modelKeys)
	m.mark(t)
	return t
}

func (m *model) mark(t *modelTable) {
	m.Send(mirror.Mark, &t.Table)
	if t.unread = m.random.Perm(modelKeys); len(t.Key) == 0 {
		m.Send(mirror.Truncate, &t.Table)
		m.read(t, modelKeys, mirror.Change)
	}
}

// read continues a snapshot.
func (m *model) read(t *modelTable, n int, action mirror.Action) {
	var rows []string
	for ; n > 0 && len(t.unread) > 0; n, t.unread = n-1, t.unread[1:] {
		if row := t.rows[t.unread[0]]; row != nil {
			rows = append(rows, t.encode(row, false))
		}
	}
	if m.Send(action, &t.Table, rows...); len(t.unread) == 0 {
		t.unread = nil
		m.Send(mirror.Sweep, &t.Table)
	}
}

func (t *modelTable) encode(row modelRow, onlyKey bool) string {
	var fields []string
	for _, c := range t.Columns {
		if value := row[c.ID]; value != "" && (!onlyKey || slices.Contains(t.Key, c.Name)) {
			if c.Type == "utf8?" {
				value = strconv.Quote(value)
			}
			fields = append(fields, fmt.Sprintf("%q:%s", c.Name, value))
		}
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// modify changes rows, and returns the changes.
func (m *model) modify(t *modelTable, n int) (changes []string) {
	for range n {
		key, deletes := m.random.IntN(1+m.random.IntN(modelKeys)), m.random.IntN(4) == 0
		if old := t.rows[key]; old != nil && (deletes || len(t.Key) == 0) {
			changes = append(changes, "-"+t.encode(old, len(t.Key) > 0))
		}
		if delete(t.rows, key); deletes {
			continue
		}
		row := modelRow{1: fmt.Sprint(key), 2: fmt.Sprintf("%c%d", "kK"[key%2], key/2)}
		for _, c := range t.Columns[2:] {
			values := []string{"", "1", "-7", "x", "X", "x ", `\N`, "a\tb\r\n", `'é";`, `\.`}
			if c.Type != "utf8?" {
				values = values[:3]
			}
			row[c.ID] = values[m.random.IntN(len(values))]
		}
		t.rows[key], changes = row, append(changes, t.encode(row, false))
	}
	return changes
}

func (m *model) step(t *modelTable) {
	switch n := m.random.IntN(40); {
	case n < 20 && t.unread != nil:
		m.read(t, modelKeys/2+m.random.IntN(modelKeys), mirror.Change)
	case n < 30:
		m.Send(mirror.Change, &t.Table, m.modify(t, 1+m.random.IntN(30))...)
	case n == 30:
		clear(t.rows)
		m.Send(mirror.Truncate, &t.Table)
	case n == 31:
		m.Send(mirror.Drop, &t.Table)
		*t = *m.create(t.Name, "a")
	case n < 34: // changes are lost
		m.modify(t, modelKeys/2)
		m.mark(t)
	default:
		complete := t.unread == nil && len(t.Key) > 0
		m.alter(t)
		if m.mark(t); complete && t.unread != nil { // the values must have survived
			m.read(t, modelKeys, mirror.Keep)
		}
	}
}

func (m *model) alter(t *modelTable) {
	other := func() *mirror.Column { return &t.Columns[2+m.random.IntN(len(t.Columns)-2)] }
	t.lastID++
	switch c, fresh := other(), fmt.Sprint("c", t.lastID); m.random.IntN(8) {
	case 0:
		t.Columns = append(t.Columns, mirror.Column{ID: t.lastID, Name: fresh, Type: "int32?", Native: "integer"})
	case 1:
		c.Name = fresh
	case 2:
		c.ID = t.lastID // dropped and added
	case 3:
		c.ID, c.Name = t.lastID, fresh
	case 4:
		t.Columns[0].Type, t.Columns[0].Native = "int64?", "bigint"
	case 5:
		t.Key = [][]string{{"a"}, {"b"}, {"a", "b"}, nil}[m.random.IntN(4)]
	default:
		d := other()
		c.Name, d.Name = d.Name, c.Name
	}
}
