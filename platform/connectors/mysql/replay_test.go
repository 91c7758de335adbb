package mysql

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
)

func TestReplayedDefinitionsEqualThoseOfTheServer(t *testing.T) {
	s, at := mysqltest.Shared(t), server(t)
	c, err := at.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.hangUp()
	name := s.Table(t, "n int PRIMARY KEY, a varchar(9) CHARACTER SET utf8mb4, b varchar(9) CHARACTER SET latin1, e enum('x', 'é')")
	described := func() []definition {
		table, err := at.describe(t.Context(), c, Name(name))
		if err != nil {
			t.Fatal(err)
		}
		return table.definitions()
	}
	for _, step := range []struct{ clauses, unknown string }{
		{"ADD c integer unsigned NOT NULL COMMENT 'first' AFTER n, ADD INDEX (a), ADD (d text, f numeric(6, 2))", ""},
		{"CHANGE a b varchar(20) COLLATE utf8mb4_bin, CHANGE b a char(9) CHARACTER SET latin1", ""},
		{"MODIFY e enum('it''s', 'é', 'x') FIRST, MODIFY a text AFTER e, ADD g date AFTER a, DROP d", ""},
		{"MODIFY c bigint AFTER g, MODIFY g datetime(3) AFTER f, ADD `first` bool FIRST", ""},
		{"DROP COLUMN c, ADD c blob, RENAME COLUMN f TO h, ALGORITHM = COPY", ""},
		{"MODIFY e enum('ü', 'x')", "e"},
		{`MODIFY e set('a\tb')`, "e"},
		{"MODIFY a text CHARACTER SET ucs2", "a"},
		{"MODIFY h serial", "h"},
	} {
		sql, before := "ALTER TABLE "+name+" "+step.clauses, described()
		s.Exec(t, sql)
		got, want := replay(before, (&subject{table: name}).analyze(sql).clauses), described()
		if !slices.EqualFunc(got, want, func(got, want definition) bool {
			if want.Name == step.unknown {
				return got == definition{Name: want.Name}
			}
			a, _ := newReader(&got, 0, 0, nil)
			b, _ := newReader(&want, 0, 0, nil)
			return got.Name == want.Name && got.Kind == want.Kind && got.Charset == want.Charset && got.Inherits == want.Inherits &&
				a.unsigned == b.unsigned && slices.Equal(labels(got.Type), labels(want.Type))
		}) {
			t.Errorf("%s:\n got %+v\nwant %+v", step.clauses, got, want)
		}
	}
}
