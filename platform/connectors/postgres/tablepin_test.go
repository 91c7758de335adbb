package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestASinkDoesNotFollowItsNameToAnotherSchema(t *testing.T) {
	s := postgrestest.Shared(t)
	for change, fails := range map[string]bool{
		"CREATE TABLE s_$t.$t (LIKE public.$t)":                           true,
		"ALTER TABLE public.$t SET SCHEMA s_$t":                           false,
		"DROP TABLE public.$t; CREATE TABLE public.$t (n bigint, s text)": false,
	} {
		name := s.Table(t, "n bigint, s text")
		exec := func(sql string) { s.Exec(t, strings.ReplaceAll(sql, "$t", name)) }
		exec("CREATE SCHEMA s_$t; CREATE ROLE u_$t LOGIN SUPERUSER PASSWORD 'secret'; ALTER ROLE u_$t SET search_path = s_$t, public")
		open := func() connector.SinkHooks {
			at := server(t)
			at.User, at.Password = "u_"+name, "secret"
			sink, err := NewSink(SinkConfig{Server: at, Table: Name(name), Marks: "public.weir_checkpoints", Schema: databasetest.Schema, Guarantee: connector.AtLeastOnce})
			if err != nil {
				t.Fatal(err)
			}
			defer sink.Close()
			if _, err = sink.Open(t.Context(), connector.WriterID{Pipeline: "p"}); err != nil {
				t.Fatal(err)
			}
			return connector.SinkHooksOf(sink)
		}
		id := open().TableID()
		exec(change)
		if err := open().PinTable(id); errors.Is(err, connector.ErrPermanent) != fails || !fails && err != nil {
			t.Errorf("%s: got the error %v", change, err)
		}
		exec("DROP SCHEMA s_$t CASCADE")
	}
}
