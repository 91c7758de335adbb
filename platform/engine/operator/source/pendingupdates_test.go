package source

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

var kindNames = [...]string{batch.Insert: "+I", batch.UpdateBefore: "-U", batch.UpdateAfter: "+U", batch.Delete: "-D"}

// changes returns a fetch of changes such as "-U4", whose last digit is the key.
func changes(list ...string) connector.Fetch {
	var values []int64
	var kinds []batch.Kind
	for _, change := range list {
		values = append(values, 1000, int64(change[2]-'0'))
		for kind, name := range kindNames {
			if name == change[:2] {
				kinds = append(kinds, batch.Kind(kind))
			}
		}
	}
	f := rows(values...)
	copy(f.Batch.MakeKinds(), kinds)
	return f
}

func (r *rig) changes() string {
	var list []string
	for i, n := range r.rows {
		list = append(list, kindNames[r.kinds[i]]+string(rune('0'+n)))
	}
	return strings.Join(list, " ")
}

func versionedConfig(t *testing.T, options string) string {
	t.Helper()
	at := expr.Column("at", sqltype.TimeOf(sqltype.TimestampLTZ, 3).Or(true))
	config, err := json.Marshal(Config{Options: json.RawMessage(options), Declared: &Declared{Time: at, Watermark: at}, VersionKey: []string{"n"}})
	if err != nil {
		t.Fatal(err)
	}
	return string(config)
}

func TestPendingUpdatesSurviveAnyPauseAndRestart(t *testing.T) {
	list := strings.Fields("+I1 -U1 +U1 -U1 +U2 -U2 +U1 -U3 -U4 +U3 +I5 +U4 -U6 +I6 -U7 +I0 -U3 -U4 +U8 +U4 +I9")
	for options, want := range map[string]string{
		`{}`:          "+I1 -U1 +U1 -D1 +U2 -D2 +U1 -U3 +U3 +I5 -U4 +U4 -D6 +I6 +I0 +U8 -U4 +U4 -D3 +I9 -D7",
		`{"key":"n"}`: "+I1 +U1 -D1 +U2 -D2 +U1 +U3 +I5 +U4 -D6 +I6 +I0 +U8 +U4 -D3 +I9 -D7",
	} {
		for cut := 1; cut < len(list); cut++ {
			s := newScript(1)
			for _, change := range list[:cut] {
				s.put(0, drained(changes(change)))
			}
			first := openRig(t, s, versionedConfig(t, options), nil)
			first.until("all records", func() bool { return first.ctx.Meter.RecordsIn.Load() == uint64(cut) })
			for range 2 {
				first.clock += 3600 * second
				if err := first.op.Timers(first.clock); err != nil {
					t.Fatal(err)
				}
			}
			checkpoint := first.barrier(0)
			first.close()

			s.put(0, changes(list[cut:]...))
			s.ends = true
			next := openRig(t, s, versionedConfig(t, options), checkpoint)
			next.until("the end", next.op.Done)
			if got := strings.TrimSpace(first.changes() + " " + next.changes()); got != want {
				t.Errorf("options %s, restart after %d rows:\n got %s\nwant %s", options, cut, got, want)
			}
			next.close()
		}
	}
}

func TestAPendingUpdateDelaysNoOtherRows(t *testing.T) {
	const others = 32 << 10
	s := newScript(1)
	s.put(0, changes("-U1"))
	s.put(0, changes(strings.Fields(strings.Repeat("+I2 ", others))...))
	r := openRig(t, s, versionedConfig(t, `{}`), nil)
	r.until("the other rows", func() bool { return len(r.rows) >= others })
	s.put(0, changes("+U1"))
	r.until("the update", func() bool { return len(r.rows) == others+2 })
	if !strings.HasSuffix(r.changes(), "+I2 -U1 +U1") {
		t.Error("the update was not paired")
	}
}
