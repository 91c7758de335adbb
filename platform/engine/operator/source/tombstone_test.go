package source

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func TestDeleteByKeyNeedsNoEventTime(t *testing.T) {
	at := expr.Column("at", sqltype.TimeOf(sqltype.TimestampLTZ, 3).Or(true))
	keyed := json.RawMessage(`{"key":"n"}`)
	for name, c := range map[string]struct {
		config Config
		want   []int64
	}{
		"upsert with a watermark":    {Config{Options: keyed, Declared: &Declared{Time: at, Watermark: at}}, []int64{1, 2, 3, 4}}, // 3 deletes its key
		"upsert with event_time":     {Config{Options: keyed, EventTime: "at"}, []int64{1, 2, 4}},
		"changelog with a watermark": {Config{Declared: &Declared{Time: at, Watermark: at}}, []int64{1, 4}},
		"changelog with event_time":  {Config{EventTime: "at"}, []int64{1, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.DeadLetters = true
			config, err := json.Marshal(c.config)
			if err != nil {
				t.Fatal(err)
			}
			s := newScript(1)
			r := openRig(t, s, string(config), nil)
			fetch := rows(10_000, 1, -1, 2, -1, 3, 20_000, 4)
			copy(fetch.Batch.MakeKinds(), []batch.Kind{batch.UpdateAfter, batch.Delete, batch.UpdateAfter, batch.UpdateAfter})
			s.put(0, fetch)
			r.until("the last row", func() bool { return slices.Contains(r.rows, 4) })
			if !slices.Equal(r.rows, c.want) {
				t.Errorf("emitted %v, want %v", r.rows, c.want)
			}
		})
	}
}
