package compat

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// openSQL runs the first stage of all SQL parts.
func (s *site) openSQL() {
	s.t.Helper()
	for _, p := range sqlParts() {
		s.makeTopics(p)
		s.weir(p.file, "pipeline", "apply", "-")
		s.feed(p, opened)
	}
	for _, p := range sqlParts() {
		s.shows(p, opened, opened)
	}
	s.viewsHold(opened)
}

// drained waits until a checkpoint contains every record of the first stage, including those that produce no output.
func (s *site) drained(p *part) {
	s.t.Helper()
	want := 0
	for _, f := range p.stages[opened].feeds {
		want += len(s.read(f.topic))
	}
	s.await("pipeline "+p.name+" to read its input", func() (bool, string) {
		status, err := s.client.Status(s.t.Context(), p.name)
		return status.GetRecordsIn() >= uint64(want), fmt.Sprint(status, err)
	})
	s.weir("", "pipeline", "stop", p.name)
}

func TestSQLPipelinesResumeFromAReleasedDataDirectory(t *testing.T) {
	eachSQLRelease(t, func(t *testing.T, r *release) {
		s := newSite(t)
		s.serve(r.binary)
		s.openSQL()
		s.process.Kill()

		s.serve(today(t))
		s.viewsHold(opened)
		s.state("views", "running")
		s.unchanged(viewsSQL())
		s.feed(viewsSQL(), later)
		s.viewsHold(later)
		s.takeOver(windowsSQL(), opened, later)
		s.takeOver(joinsSQL(), opened, later)
	})
}

func TestSQLPipelinesStartFromReleasedBackupsAndSavepoints(t *testing.T) {
	eachSQLRelease(t, func(t *testing.T, r *release) {
		dir := t.TempDir()
		old := newSite(t)
		old.serve(r.binary)
		old.openSQL()
		for _, p := range sqlParts() {
			old.drained(p)
			old.weir("", "savepoint", "export", old.savepoint(p.name), filepath.Join(dir, p.name+".tar"))
		}
		old.weir("", "backup", "create", filepath.Join(dir, "all.backup"))
		old.stop()

		finish := func(s *site) {
			s.feed(viewsSQL(), later)
			s.viewsHold(later)
			s.takeOver(windowsSQL(), pending, later)
			s.takeOver(joinsSQL(), pending, later)
		}
		t.Run("backup", func(t *testing.T) {
			s := newSite(t)
			s.serve(today(t))
			s.weir("", "backup", "restore", filepath.Join(dir, "all.backup"), "--positions", "start")
			for _, p := range sqlParts() {
				s.weir("", "pipeline", "resume", p.name)
			}
			finish(s)
		})
		t.Run("savepoints", func(t *testing.T) {
			s := newSite(t)
			s.serve(today(t))
			for _, p := range sqlParts() {
				s.weir("", "savepoint", "import", filepath.Join(dir, p.name+".tar"))
			}
			for n, p := range sqlParts() {
				s.startFrom(p, fmt.Sprint("s", n+1))
			}
			finish(s)
		})
	})
}

const cdcSQL = `CREATE TABLE orders (id INT, customer INT, cents INT, PRIMARY KEY (id) NOT ENFORCED)
WITH ('connector' = 'postgres-cdc', 'url' = '%s', 'username' = '%s', 'password' = '${secret:shop}', 'table' = '%s');
CREATE MATERIALIZED VIEW spent AS SELECT customer, SUM(cents) AS cents FROM orders GROUP BY customer;
`

// The table changes while no server runs, so the result is right only if the stored position and state are both used.
func TestPostgresCDCResumesFromAReleasedPosition(t *testing.T) {
	eachSQLRelease(t, func(t *testing.T, r *release) {
		db := postgrestest.Shared(t)
		table := db.Table(t, "id int PRIMARY KEY, customer int, cents int")
		db.Exec(t, "INSERT INTO "+table+" VALUES (1, 1, 10), (2, 1, 20), (3, 2, 30)")
		p := &part{name: "cdc", file: sqlHeader("cdc", 1) + fmt.Sprintf(cdcSQL, db.URL(), postgrestest.Admin, table)}
		s := newSite(t)
		s.serve(r.binary)
		s.weir(postgrestest.Password, "secret", "set", "shop")
		s.weir(p.file, "pipeline", "apply", "-")
		s.answers("SELECT * FROM spent", `{"customer":1,"cents":30}`, `{"customer":2,"cents":30}`)
		db.Exec(t, "UPDATE "+table+" SET cents = 11 WHERE id = 1")
		s.answers("SELECT * FROM spent", `{"customer":1,"cents":31}`, `{"customer":2,"cents":30}`)
		s.process.Kill()

		db.Exec(t, "DELETE FROM "+table+" WHERE id = 2; UPDATE "+table+" SET customer = 3 WHERE id = 3")
		s.serve(today(t))
		s.answers("SELECT * FROM spent", `{"customer":1,"cents":11}`, `{"customer":3,"cents":30}`)
		s.unchanged(p)
	})
}

// SQL tasks exchange rows between a released worker and one of today's, under either version of the controller.
func TestSQLPipelinesRunOnWorkersOfTwoVersions(t *testing.T) {
	r := previousRelease(t)
	s := newSite(t, "--role", "controller,gateway")
	s.serveTwoWorkers(r)
	for _, p := range sqlParts() {
		s.makeTopics(p)
	}
	for _, p := range sqlParts() { // one at a time: each needs the only slot of both workers
		s.weir(p.file, "pipeline", "apply", "-")
		s.feed(p, opened)
		s.drained(p)
	}
	s.stop()

	s.serve(today(t))
	for _, p := range []*part{windowsSQL(), joinsSQL()} {
		s.weir("", "pipeline", "resume", p.name)
		s.feed(p, later) // applying the file would require all processes to be upgraded
		s.shows(p, opened, later)
		s.weir("", "pipeline", "stop", p.name)
	}
	s.weir("", "pipeline", "resume", "views")
	s.feed(viewsSQL(), later)
	s.viewsHold(later)
}
