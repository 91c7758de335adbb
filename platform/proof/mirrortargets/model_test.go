package mirrortargets

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
)

// model contains the rows of a table by number. Different numbers produce equal rows only in a table without a key.
type model struct {
	*mirror.Table
	row  func(n, value int) operatortest.Row
	rows map[int]operatortest.Row
	seen map[int]bool
}

func (m *model) step(j *job, r *rand.Rand) {
	n := r.IntN(12)
	old, exists := m.rows[n]
	switch choice := r.IntN(40); {
	case choice == 0:
		j.send(mirror.Truncate, m.Table)
		clear(m.rows)
	case choice < 3:
		j.send(mirror.Mark, m.Table)
		clear(m.seen)
	case choice < 6:
		j.send(mirror.Sweep, m.Table)
		maps.DeleteFunc(m.rows, func(n int, _ operatortest.Row) bool { return m.Key != nil && !m.seen[n] })
	case choice < 12:
		j.send(mirror.Keep, m.Table, m.row(n, 0))
		m.seen[n] = true
	case exists && (choice < 20 || m.Key == nil):
		j.send(mirror.Change, m.Table, old.As(batch.Delete))
		delete(m.rows, n)
	default:
		m.rows[n], m.seen[n] = m.row(n, r.IntN(100)), true
		j.send(mirror.Change, m.Table, m.rows[n])
	}
}

func TestRandomEventsWithAKillInEachPublication(t *testing.T) {
	eachDestination(t, func(t *testing.T, j *job) {
		r := rand.New(rand.NewPCG(testseed.Next(t), 0))
		models := []*model{
			{Table: table("a_b", "1 id int32", "2 v int64?"), row: func(n, v int) operatortest.Row { return row(n-5, v) }},
			{Table: table("a.b", "3 v int64?", "4 x utf8", "5 y int16"), row: func(n, v int) operatortest.Row { return row(v, fmt.Sprint(n/3), n%3) }},
			{Table: table("a b", "6 v int64?"), row: func(_, v int) operatortest.Row { return row(v % 3) }},
			{Table: table("keys", "7 id utf8"), row: func(n, _ int) operatortest.Row { return row(`{"id":"{"}  `[:n]) }},
		}
		for _, m := range models {
			m.rows, m.seen = map[int]operatortest.Row{}, map[int]bool{}
			j.send(mirror.Mark, m.Table)
		}
		for round := range 6 {
			for range 80 {
				models[r.IntN(len(models))].step(j, r)
			}
			j.commitWithKill([]string{failpoint.SinkAckLost, failpoint.SinkChunkPublished}[round%2], 1+round/2)
			for _, m := range models[:len(models)*(round%2)] {
				if records := j.expect(m.Table, slices.Collect(maps.Values(m.rows))...); j.kind != "iceberg" && records != j.written[m.Name] {
					t.Fatalf("table %s has %d records, want %d", m.Name, records, j.written[m.Name])
				}
			}
		}
		if idle := j.prepare(); len(idle.Chunks) > 0 {
			t.Error("idle tables have output")
		}
	})
}
