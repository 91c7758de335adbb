package postgres

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/json"
)

func TestRowsAreFoundByTheirKeys(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "a int, b text, v numeric")
	s.Exec(t, "INSERT INTO "+name+` VALUES (1, 'x', 1.5), (1, 'x', 2.5), (2, 'it''s', 3), (3, 'x', 'NaN'), (1, 'y', 4)`)
	wanted, keys := schema.MustParse("v:decimal(10,2),b:utf8"), schema.MustParse("of:utf8,n:utf8")
	l := NewLookup(ScanConfig{Server: server(t), Table: Name(name), Schema: wanted, Key: []string{"b", "a"}})
	find := func(lines ...string) (out []string, unread []int32) {
		t.Helper()
		question := databasetest.Made(t, keys, lines...)
		defer question.Release()
		b, of, err := l.Find(t.Context(), question)
		var u *connector.Unanswered
		if errors.As(err, &u) {
			unread = u.Keys
		} else if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			return out, unread
		}
		defer b.Release()
		for i, key := range of {
			out = append(out, fmt.Sprint(key, string(json.NewEncoder(wanted).Append(nil, b.Columns, b.Row(i)))))
		}
		slices.Sort(out)
		return out, unread
	}
	got, unread := find(`{"of":"it's","n":"2"}`, `{"of":"x","n":"1"}`, `{"of":"x","n":"one"}`, `{"of":"x","n":"3"}`, `{"of":"z","n":"1"}`)
	databasetest.Same(t, got, []string{`0{"v":3.00,"b":"it's"}`, `1{"v":1.50,"b":"x"}`, `1{"v":2.50,"b":"x"}`})
	if !slices.Equal(unread, []int32{3}) {
		t.Errorf("the rows of the keys %v cannot be read, want that of 3", unread)
	}
	if got, _ := find(`{"of":"z","n":"1"}`); got != nil {
		t.Errorf("%q", got)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if got, _ := find(`{"of":"y","n":"1"}`); len(got) != 1 {
		t.Errorf("behind a cut: %q", got)
	}
}
