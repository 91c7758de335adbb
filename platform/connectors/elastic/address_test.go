package elastic

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestInvalidKeysAreRejectedBeforeTheCheckpoint(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("n:int64,k:binary?")
	valid := []string{"a", "\x00\n\"", strings.Repeat("é", maxID/2)}
	keys := slices.Concat(valid, []string{"\xff", "a\xc3", "\xed\xa0\x80", "", strings.Repeat("x", maxID+1)})
	for index, g := range map[string]connector.Guarantee{"keys-exact": connector.ExactlyOnce, "keys-direct": connector.AtLeastOnce} {
		rows := batch.NewBuilder(columns)
		for i := range len(keys) + 1 {
			if rows.Column(0).AppendInt64(int64(i)); i < len(keys) {
				rows.Column(1).AppendBytes([]byte(keys[i]))
			} else {
				rows.Column(1).AppendNull()
			}
			rows.EndRow(batch.NoTime)
		}
		b := rows.Finish("", 0)
		sink := sinkOf(t, nil, server.URL(), `"index":"`+index+`","key":"k"`, columns, g)
		w, err := sink.Open(t.Context(), connector.WriterID{})
		if err != nil {
			t.Fatal(err)
		}
		if refused, ok := errors.AsType[*connector.Refused](w.Write(b)); !ok || len(refused.Rows) != b.Len()-len(valid) {
			t.Fatalf("%s: Write returned %v", g, refused)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		databasetest.Put(t, sink, 1, b)
		if got := server.Documents(t, index, "n"); len(got) != len(valid) {
			t.Errorf("%s: got the documents %q", g, got)
		}
	}
}

// CAST and FROM_BASE64 can produce such strings.
func TestStringsThatAreNotUTF8CostOnlyTheirRow(t *testing.T) {
	server := elastictest.Shared(t)
	columns := schema.MustParse("n:int64,k:utf8,v:utf8")
	rows := batch.NewBuilder(columns)
	for i, row := range [][2]string{{"a", "a"}, {"\xff", "b"}, {"c", "\xff"}, {"d", "d"}} {
		rows.Column(0).AppendInt64(int64(i))
		rows.Column(1).AppendBytes([]byte(row[0]))
		rows.Column(2).AppendBytes([]byte(row[1]))
		rows.EndRow(batch.NoTime)
	}
	sink := sinkOf(t, nil, server.URL(), `"index":"not-utf8","key":"k"`, columns, connector.ExactlyOnce)
	if refused := databasetest.Put(t, sink, 1, rows.Finish("", 0)); len(refused) != 2 {
		t.Errorf("got the dead letters %q, want two", refused)
	}
	databasetest.Same(t, server.Documents(t, "not-utf8", "n"), []string{`a {"n":0,"k":"a","v":"a"}`, `d {"n":3,"k":"d","v":"d"}`})
}
