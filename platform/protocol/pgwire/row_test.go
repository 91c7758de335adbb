package pgwire

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
)

// Any row is split as a JSON parser would split it.
func FuzzCut(f *testing.F) {
	for _, row := range []string{`[]`, `[1]`, `["a,]\"",null,{"a":[1,2]},[],-1.5e3]`, `["\\"]`} {
		f.Add(row)
	}
	f.Fuzz(func(t *testing.T, row string) {
		var want []json.RawMessage
		var compact []any
		if json.Unmarshal([]byte(row), &compact) != nil {
			_, _ = cut([]byte(row), nil) // any result is allowed, but it must terminate
			return
		}
		plain, err := json.Marshal(compact)
		if err != nil || json.Unmarshal(plain, &want) != nil || string(plain) == "null" {
			return
		}
		got, err := cut(plain, nil)
		if err != nil || len(got) != len(want) {
			t.Fatalf("%s: %q, %v", plain, got, err)
		}
		for i := range got {
			if string(got[i]) != string(want[i]) {
				t.Errorf("%s: value %d is %s, want %s", plain, i, got[i], want[i])
			}
		}
	})
}

// A typical dashboard row: a string, a timestamp and two numbers.
func BenchmarkRow(b *testing.B) {
	row := `["Oslo","2026-12-23T10:06:00.123Z",1234.56,42]`
	r := &rowWriter{zone: time.UTC, types: pgtype.NewMap()}
	for _, kind := range []string{"STRING", "TIMESTAMP_LTZ(3)", "DECIMAL(38, 2)", "BIGINT"} {
		r.columns = append(r.columns, column{kind: kind, Type: dialect.TypeOf(kind)})
	}
	var out []byte
	b.ReportAllocs()
	for b.Loop() {
		m, err := r.row(row)
		if err != nil {
			b.Fatal(err)
		}
		if out, err = m.Encode(out[:0]); err != nil {
			b.Fatal(err)
		}
	}
}
