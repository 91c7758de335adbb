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
		next           byte  // the first offset of the batch after offset 5
		read           int64 // the position, which is higher after a restart
		age            time.Duration
		keyed, keyless bool // whether such a changelog has lost records
	}{{5, 5, 48 * time.Hour, false, false}, {6, 5, time.Hour, false, true}, {6, 5, 48 * time.Hour, true, true}, {6, 6, 48 * time.Hour, false, false}} {
		for _, cfg := range []SourceConfig{{Keyed: true}, {Retracts: true}, {Keyed: true, OnDataLost: connector.SkipLoss}} {
			data := p.appendBatch(nil, 7, 8, 9, func(b []byte) ([]byte, int16) { return b, 0 })
			data[7] = c.next
			r := &reader{Source: &Source{cfg: cfg}, page: page{from: 5, at: 5, rest: data}, deletes: deleteWatch{retention: new(defaultDeleteRetention.Milliseconds())}}
			if ok, err := r.page.next(&entry{}); !ok {
				t.Fatal(err)
			}
			err := r.checkCompaction(t.Context(), position{Offset: c.read, Last: recordStamp{4, 1}, Current: time.Now().Add(-c.age).UnixMilli()})
			lost, skips := cfg.Keyed && c.keyed || cfg.Retracts && c.keyless, cfg.OnDataLost == connector.SkipLoss
			if (err != nil) != (lost && !skips) || (r.skipped != nil) != (lost && skips) {
				t.Errorf("%+v, keyed %t: got %v, skipped %v", c, cfg.Keyed, err, r.skipped)
			}
		}
	}
}

func TestABackfillOfOldRecordsIsNotBehind(t *testing.T) {
	r := &reader{Source: &Source{cfg: SourceConfig{Keyed: true}}, held: true, end: 9, deletes: deleteWatch{retention: new(defaultDeleteRetention.Milliseconds())}}
	if err := r.checkCompaction(t.Context(), position{}); err != nil {
		t.Fatal(err)
	}
	r.pos.Offset, r.pos.Last = 5, recordStamp{4, 1}
	r.held, r.page.gapEnd = false, 7 // after the cutover
	if err := r.checkCompaction(t.Context(), r.pos); err != nil {
		t.Error(err)
	}
}
