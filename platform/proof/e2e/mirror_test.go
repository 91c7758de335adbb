package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

const mirrorSQL = "SET 'pipeline.name' = 'mirror'; CREATE CATALOG src WITH (%s); CREATE CATALOG dst WITH (%s); CREATE DATABASE dst.%s AS DATABASE src.%s INCLUDING ALL TABLES"

// mirrorRun applies random DML, DDL and faults to a mirror. The only action that it takes is a resync.
type mirrorRun struct {
	*world
	*rand.Rand

	t         *testing.T
	from, to  *databaseEnd
	automatic bool // on_data_lost is resync
	tables    []*mirroredTable
	nextID    int
}

func TestAMirrorEqualsItsSourceInARandomTopology(t *testing.T) {
	testseed.SkipUnlessFull(t)
	for _, kinds := range [][2]string{{"postgres", "postgres"}, {"mysql", "mysql"}, {"postgres", "mysql"}, {"mysql", "postgres"}}[:cdcSize(2, 4)] {
		t.Run(kinds[0]+"-"+kinds[1], func(t *testing.T) {
			m := &mirrorRun{world: alone(t, "--memory-limit", "768MiB"), Rand: rand.New(rand.NewPCG(testseed.Next(t), 0)), t: t}
			m.start(kinds[0], kinds[1])
			for _, step := range m.Perm(migrations + faultKinds) {
				if m.write(); step < migrations {
					m.migrate(step)
				} else {
					m.fault(step - migrations)
				}
				if m.write(); m.IntN(cdcSize(5, 3)) == 0 {
					m.awaitEqual()
				}
				for range m.IntN(cdcSize(3, 10)) {
					time.Sleep(100 * time.Millisecond)
					m.write()
				}
			}
			m.awaitEqual()
		})
	}
}

func (m *mirrorRun) start(from, to string) {
	m.from, m.to, m.automatic = newDatabaseEnd(m.t, m.Rand, from, true), newDatabaseEnd(m.t, m.Rand, to, false), m.IntN(2) == 0
	m.createSchema(m.from)
	m.fillSchema()
	exists := m.IntN(2) == 0
	if exists {
		m.createSchema(m.to)
		m.to.run(m.t, "INSERT INTO @.parts VALUES (-1, 1), (1, 1)")
	}
	options := fmt.Sprintf(" WITH ('exclusive' = '%t', 'on_data_lost' = '%s')", exists, map[bool]string{true: "resync", false: "fail"}[m.automatic])
	m.t.Log(options)
	m.mustWeir(m.t, postgrestest.Password, "secret", "set", "postgres")
	m.mustWeir(m.t, mysqltest.Password, "secret", "set", "mysql")
	m.mustWeir(m.t, fmt.Sprintf(mirrorSQL, m.from.catalog, m.to.catalog, m.to.schema, m.from.schema)+options, "pipeline", "apply", "-")
}

const faultKinds = 5

func (m *mirrorRun) fault(kind int) {
	lost := func() {
		m.write()
		time.Sleep(time.Duration(m.IntN(1000)) * time.Millisecond)
	}
	switch m.t.Log([]string{"source failover", "destination failover", "resync", "kill", "kill"}[kind]); kind {
	case 0:
		m.from.failOver(m.t, lost)
	case 1:
		m.to.failOver(m.t, lost)
	case 2:
		m.mustWeir(m.t, "", "pipeline", "resync", "mirror", "--no-wait")
	default:
		restart := (&bank{world: m.world}).kill(m.t)
		m.write()
		restart()
	}
}

// awaitEqual waits until the mirror has applied a new row, and all of its tables are streaming and equal the source.
func (m *mirrorRun) awaitEqual() {
	m.nextID += 20
	m.insert("plain", m.nextID, 1)
	var resynced time.Time
	for start := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if m.from.standby && m.from.primary != nil { // a new slot waits for this record
			m.from.run(m.t, "SELECT pg_log_standby_snapshot()")
		}
		s, err := m.client.Status(m.t.Context(), "mirror")
		if err != nil {
			m.t.Fatal(err)
		}
		phases := tablePhases(s)
		difference := fmt.Sprint("the phases are ", phases)
		if len(phases) == 1 && phases["streaming"] == len(m.tables) {
			if difference = m.difference(); difference == "" {
				m.t.Logf("equal after %s", time.Since(start))
				return
			}
		}
		if stopped := s.GetPipeline().GetState() == "failed" || phases["stale"] > 0; stopped && !m.automatic && time.Since(resynced) > 10*time.Second {
			m.t.Logf("resync after %q %q", s.GetPipeline().GetError(), s.GetWarnings())
			m.mustWeir(m.t, "", "pipeline", "resync", "mirror", "--no-wait")
			resynced = time.Now()
		}
		if time.Since(start) > *mirrorPatience {
			status, _ := m.weir(m.t, "", "pipeline", "status", "mirror")
			m.t.Fatalf("%s\n%s", difference, status)
		}
	}
}

var mirrorPatience = flag.Duration("mirror-patience", 3*time.Minute, "how long a mirror can take to equal its source")

func tablePhases(s *weirv1.PipelineStatus) map[string]int {
	phases := map[string]int{}
	for _, table := range s.GetTables() {
		phases[table.GetPhase()]++
	}
	return phases
}

func (m *mirrorRun) difference() string {
	columns := m.to.Rows(m.t, "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = '"+m.to.schema+"'")
	for _, table := range m.tables {
		for _, column := range append(strings.Fields(strings.NewReplacer(",", "", "md5(body)", "body").Replace(table.fixed)), table.columns...) {
			if !slices.Contains(columns, table.name+" "+column) {
				return "the destination lacks " + table.name + "." + column
			}
		}
		read := func(e *databaseEnd) []string {
			return databasetest.Sorted(e.Rows(m.t, "SELECT id, "+strings.Join(table.columns, ", ")+table.fixed+" FROM "+e.schema+"."+table.name))
		}
		if want, got := read(m.from), read(m.to); !slices.Equal(want, got) {
			for len(want) > 0 && len(got) > 0 && want[0] == got[0] {
				want, got = want[1:], got[1:]
			}
			return fmt.Sprintf("table %s continues with %q, want %q", table.name, got[:min(3, len(got))], want[:min(3, len(want))])
		}
	}
	return ""
}
