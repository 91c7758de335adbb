package postgres

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestIncompatibleDDLIsNamed(t *testing.T) {
	for _, c := range []struct{ change, want string }{
		{change: "ALTER TABLE public.@ DROP COLUMN s"},
		{change: `ALTER TABLE public.@ RENAME COLUMN s TO "user"`},
		{change: "ALTER TABLE public.@ ALTER COLUMN n TYPE character varying(20)"},
		{change: "ALTER TABLE public.@ REPLICA IDENTITY NOTHING"},
		{change: "ALTER TABLE @ RENAME TO @_old"},
		{change: "DROP TABLE @"},
		{"CREATE SCHEMA @; ALTER TABLE @ SET SCHEMA @", "ALTER TABLE @ SET SCHEMA @"},
		{"ALTER TABLE @ RENAME TO @_old; CREATE TABLE @ (LIKE @_old INCLUDING ALL)", "ALTER TABLE @ RENAME TO @_old"},
		{"ALTER TABLE @ DROP CONSTRAINT @_pkey", "ALTER TABLE public.@ DROP CONSTRAINT <primary key>"},
		{"ALTER TABLE @ DROP CONSTRAINT @_pkey, ADD PRIMARY KEY (n, s)", "ALTER TABLE public.@ DROP CONSTRAINT <primary key>, ADD PRIMARY KEY (n, s)"},
	} {
		t.Run(c.change, func(t *testing.T) {
			if c.want == "" {
				c.want = c.change
			}
			s := newScenario(t, plainTable)
			want := `equivalent to "` + strings.ReplaceAll(c.want, "@", s.name) + `":`
			f := s.change(c.change, false)
			f.Fails(want)
			_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, f.Position())
			databasetest.Permanent(t, err, want)
		})
	}
}
