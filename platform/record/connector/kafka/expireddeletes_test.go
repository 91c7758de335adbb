package kafka

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestAGapAfterAnOldPositionIsReported(t *testing.T) {
	unsealed := partOf("", samples[:3])
	p, err := openPart(unsealed.seal())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		next byte // the first offset of the batch after position 5
		age  time.Duration
		lost bool
	}{{5, 48 * time.Hour, false}, {6, time.Hour, false}, {6, 48 * time.Hour, true}} {
		data := p.appendBatch(nil, 7, 8, 9, func(b []byte) ([]byte, int16) { return b, 0 })
		data[7] = c.next
		r := &reader{Source: &Source{}, page: page{from: 5, at: 5, rest: data}, deletes: deleteWatch{retention: new(defaultDeleteRetention.Milliseconds())}}
		if ok, err := r.page.next(&entry{}); !ok {
			t.Fatal(err)
		}
		from := position{Offset: 5, Last: recordStamp{4, 1}, Current: time.Now().Add(-c.age).UnixMilli()}
		if r.checkDeletes(t.Context(), from, &connector.Fetch{}); (r.skipped != nil) != c.lost {
			t.Errorf("%+v: reported %v", c, r.skipped)
		}
	}
}
