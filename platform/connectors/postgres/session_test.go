package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestRoleDefaultsDoNotChangeValues(t *testing.T) {
	s := postgrestest.Shared(t)
	const definition = "n bigint PRIMARY KEY, i interval, at timestamptz, f float8, b bytea, a text[], x xml, boxes box[]"
	from, to := s.Table(t, definition), s.Table(t, definition)
	at := server(t)
	at.User = "user_" + from
	s.Exec(t, fmt.Sprintf("CREATE ROLE %s LOGIN SUPERUSER PASSWORD '%s'", at.User, postgrestest.Password))
	for setting := range strings.FieldsSeq("IntervalStyle=sql_standard DateStyle=German TimeZone='Asia/Tokyo' extra_float_digits=-10 bytea_output=escape " +
		"client_encoding=LATIN1 array_nulls=off xmloption=document quote_all_identifiers=on standard_conforming_strings=off exit_on_error=on search_path=public,pg_catalog " +
		"default_transaction_isolation=serializable default_transaction_deferrable=on synchronous_commit=off lock_timeout=1 idle_in_transaction_session_timeout=1 wal_sender_timeout=1") {
		s.Exec(t, "ALTER ROLE "+at.User+" SET "+setting)
	}
	const values = `, '-1 days -02:00:00', '2024-02-03 04:05:06+00', 0.1234567890123, '\x00ff', ARRAY['é', NULL], 'text', '{(1,1),(0,0);(3,3),(2,2)}')`
	s.Exec(t, "INSERT INTO "+from+" VALUES (1"+values)
	columns := schema.MustParse("n:int64,i:utf8?,at:utf8?,f:float64?,b:binary?,a:list<utf8?>?,x:utf8?,boxes:list<utf8?>?")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Server: at, Table: Name(from), Schema: columns}), nil)
	s.Exec(t, "INSERT INTO "+from+" VALUES (2"+values)
	const row = `,"i":"-1 days -02:00:00","at":"2024-02-03 04:05:06+00","f":0.1234567890123,"b":"AP8=","a":["é",null],"x":"text","boxes":["(1,1),(0,0)","(3,3),(2,2)"]}`
	databasetest.Same(t, f.Take(2), []string{`+{"n":1` + row, `+{"n":2` + row})

	sink := sinkOf(t, SinkConfig{Server: at, Table: Name(to), Schema: columns, Key: []string{"n"}, Marks: Name("marks_" + to)})
	databasetest.Same(t, databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"n":1`+row, `{"n":2`+row)), nil)
	databasetest.Same(t, s.Rows(t, "SELECT t::text FROM "+to+" AS t ORDER BY n"), s.Rows(t, "SELECT t::text FROM "+from+" AS t ORDER BY n"))

	c, err := at.connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp(c)
	got, err := query(t.Context(), c, "SELECT current_setting('synchronous_commit'), current_setting('transaction_isolation'), current_setting('lock_timeout')")
	if err != nil || fmt.Sprintf("%s", got) != "[[local read committed 0]]" {
		t.Errorf("got the settings %s and error %v", got, err)
	}
}
