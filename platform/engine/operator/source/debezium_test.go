package source

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/changerow"
)

func TestPlaceholderAfterADeadLetterIsRejected(t *testing.T) {
	const config = `{"dead_letters":true,"event_time":"at","options":{"format":"debezium-json","key":"id"}}`
	const unchanged, undecodable, nullTime = changerow.Placeholder, "undecodable", "null time"
	columns := schema.MustParse("at:timestamp?,n:int64,id:int64,body:utf8?")
	type change struct {
		id   int64
		body string
	}
	n := int64(0) // numbers the changes
	fetchOf := func(changes ...change) (f connector.Fetch) {
		b := batch.NewBuilder(columns)
		for _, c := range changes {
			if n++; c.body == undecodable {
				value := fmt.Appendf(nil, `{"op":"u","after":{"id":%d,"n":"NaN","body":"new"}}`, c.id)
				f.Rejected = append(f.Rejected, connector.Rejected{Record: connector.Raw{Value: value, Sequence: uint64(n)}})
				continue
			}
			if c.body == nullTime {
				b.Column(0).AppendNull()
			} else {
				b.Column(0).AppendInt64(n)
			}
			b.Column(1).AppendInt64(n)
			b.Column(2).AppendInt64(c.id)
			b.Column(3).AppendString(c.body)
			b.EndReadChange(batch.NoTime, uint64(n), 0, batch.UpdateAfter)
		}
		f.Batch = b.Finish("topic", 0)
		return f
	}
	s := newScript(1)
	r := &rig{t: t, source: s, columns: columns}
	r.open(s, config, nil)
	s.put(0, fetchOf(change{1, unchanged}, change{1, undecodable}, change{1, unchanged}, change{2, nullTime}, change{2, unchanged},
		change{2, "whole"}, change{3, unchanged}, change{3, undecodable}))
	r.until("the first fetch", func() bool { return slices.Contains(r.rows, 7) })
	restored := r.barrier(0)
	r.close()

	r.open(s, config, restored)
	s.put(0, fetchOf(change{1, unchanged}, change{2, unchanged}, change{3, unchanged}, change{1, "whole"}, change{1, unchanged}))
	r.until("the second fetch", func() bool { return slices.Contains(r.rows, 13) })
	// The operator that stores the table rejects the first of these rows.
	s.put(0, fetchOf(change{4, strings.Repeat("x", largerow.MaxBytes(false))}, change{4, unchanged}, change{4, "whole"}, change{4, unchanged}))
	r.until("the third fetch", func() bool { return slices.Contains(r.rows, 17) })
	if want := []int64{1, 6, 7, 10, 12, 13, 14, 16, 17}; !slices.Equal(r.rows, want) || len(r.dead) != 8 {
		t.Errorf("emitted %v, want %v; the dead letters are %q", r.rows, want, r.dead)
	}
}
