package postgres

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// namedSlot is a slot that the sources of several pipelines name.
type namedSlot struct {
	*testing.T
	db      *postgrestest.Server
	name    string
	options connector.Values
	env     connector.Env
	table   string

	changes int // of the last run
	warning string
}

// newNamedSlot creates a table. An unprivileged user cannot create publications.
func newNamedSlot(t *testing.T, privileged bool) *namedSlot {
	s := &namedSlot{T: t, db: postgrestest.Shared(t), env: connector.Env{Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}}
	table, user := s.db.Table(t, "n bigint PRIMARY KEY, s text"), postgrestest.Admin
	if s.table, s.name = table, "named_"+table; !privileged {
		user = "reader_" + table
		s.db.Exec(t, fmt.Sprintf("CREATE ROLE %s LOGIN REPLICATION PASSWORD '%s'; GRANT SELECT ON %s TO %[1]s; CREATE PUBLICATION weir_%[3]s FOR TABLE %[3]s", user, postgrestest.Password, table))
	}
	options, err := json.Marshal(map[string]string{"url": s.db.URL(), "username": user, "password": postgrestest.Password, "table": table, "key": "n", "slot": s.name})
	if err == nil {
		s.options, err = captureSpec.Read(options)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// run opens the source of a pipeline, reads the WAL, and returns the position.
func (s *namedSlot) run(pipeline string, after connector.Position) (connector.Position, error) {
	source, err := openCapture(connector.WithWarningListener(s.Context(), func(text string) { s.warning = text }), s.env, s.options, databasetest.Schema)
	if err != nil {
		return nil, err
	}
	connector.SourceHooksOf(source).Own(connector.Owner(pipeline, "source"))
	r, err := source.Open(s.Context(), connector.Split{ID: changesSplit}, after)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s.changes = 0
	for f := (connector.Fetch{}); !f.Drained && err == nil; {
		f, err = r.Next(s.Context())
		s.changes += len(databasetest.Changes(f.Batch))
	}
	return r.Position(), err
}

func (s *namedSlot) mustRun(pipeline string, after connector.Position) connector.Position {
	s.Helper()
	position, err := s.run(pipeline, after)
	if err != nil {
		s.Fatal(err)
	}
	return position
}

func (s *namedSlot) delete(pipeline string) {
	s.Helper()
	if err := forgetCapture(s.Context(), s.env, s.options, connector.Owner(pipeline, "source")); err != nil {
		s.Fatal(err)
	}
}

// objects lists the slot with its position, its markers, and the publications that Weir has created for it.
func (s *namedSlot) objects() []string {
	return s.db.Rows(s, fmt.Sprintf("SELECT slot_name::text, confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = '%s' OR starts_with(slot_name::text, '%s') UNION ALL "+
		"SELECT pubname::text, NULL FROM pg_publication WHERE starts_with(pubname::text, '%[2]s') OR obj_description(oid, 'pg_publication') ~ '%[1]s( |$)' ORDER BY 1",
		s.name, claimOf(s.name, "").markerPrefix()))
}

// ownSlots lists the slots that have the generated name of a pipeline.
func (s *namedSlot) ownSlots(pipeline string) []string {
	return s.db.Rows(s, "SELECT slot_name FROM pg_replication_slots WHERE slot_name = '"+slotOf(connector.Owner(pipeline, "source"))+"'")
}

// expectSafeFrom checks that a pipeline reads through a substitute, and that running and deleting it has no effect on the named slot.
func (s *namedSlot) expectSafeFrom(pipeline string) {
	s.Helper()
	before := s.objects()
	s.mustRun(pipeline, nil) // crashes before its first checkpoint
	position := s.mustRun(pipeline, nil)
	s.db.Exec(s, "INSERT INTO "+s.table+" SELECT count(*), 'a' FROM "+s.table)
	s.warning = ""
	if s.mustRun(pipeline, position); s.changes != 1 || !strings.Contains(s.warning, "slot "+s.name+" retains") {
		s.Errorf("got %d changes and the warning %q, want 1 and a warning about slot %s", s.changes, s.warning, s.name)
	}
	databasetest.Same(s, s.objects(), before)
	s.delete(pipeline)
	databasetest.Same(s, s.objects(), before)
	databasetest.Same(s, s.ownSlots(pipeline), nil)
}

func TestASubstituteSlotOutlivesTheNamedSlot(t *testing.T) {
	s := newNamedSlot(t, true)
	s.db.Exec(t, "SELECT pg_create_physical_replication_slot('"+s.name+"')")
	position := s.mustRun("outlives", nil)
	s.db.Exec(t, "SELECT pg_drop_replication_slot('"+s.name+"')")
	s.warning = ""
	s.mustRun("outlives", position)
	s.mustRun("outlives", nil)
	if s.warning != "" {
		t.Errorf("got the warning %q, want none", s.warning)
	}
	databasetest.Same(t, s.objects(), nil)
	s.delete("outlives")
	databasetest.Same(t, s.ownSlots("outlives"), nil)
}

func TestAPositionContinuesFromARenamedSlot(t *testing.T) {
	s := newNamedSlot(t, true)
	position := bytes.ReplaceAll(s.mustRun("renamed", nil), []byte(s.name), []byte("former_name"))
	s.db.Exec(t, "DROP PUBLICATION "+claimOf(s.name, "renamed").marker()+"; INSERT INTO "+s.table+" VALUES (1, 'a')")
	if s.mustRun("renamed", position); s.changes != 1 {
		t.Errorf("got %d changes, want 1", s.changes)
	}
	s.delete("renamed")
	s.db.Exec(t, "SELECT pg_drop_replication_slot('"+s.name+"')")
}

func TestOnlyItsOwnerDropsANamedSlot(t *testing.T) {
	for _, privileged := range []bool{true, false} {
		s := newNamedSlot(t, privileged)
		s.db.Exec(t, "SELECT pg_create_logical_replication_slot('"+s.name+"', 'pgoutput')")
		s.expectSafeFrom("p1-first")
		s.db.Exec(t, "SELECT pg_drop_replication_slot('"+s.name+"')")

		s.mustRun("p1-first", nil)
		s.mustRun("p1-first", nil) // after a crash before the first checkpoint
		s.expectSafeFrom("p1-second")
		s.delete("p1-first")
		databasetest.Same(t, s.objects(), nil)
	}
}

func TestAPipelineAdoptsTheNamedSlotOfItsPosition(t *testing.T) {
	s := newNamedSlot(t, true)
	position := s.mustRun("released", nil)
	s.db.Exec(t, "DROP PUBLICATION "+claimOf(s.name, "released").marker()) // earlier releases did not create it
	s.expectSafeFrom("stranger")
	s.mustRun("released", position)
	s.mustRun("restored", position) // from a savepoint
	before := s.objects()
	s.delete("released")
	databasetest.Same(t, s.objects(), before)
	s.delete("restored")
	databasetest.Same(t, s.objects(), nil)
}
