package kafka

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/raw"
)

var bytesSchema = schema.MustParse("key:binary,value:binary")

// hundred returns n records of 100 bytes each.
func hundred(n int) []kgo.Record {
	all := make([]kgo.Record, n)
	for i := range all {
		all[i] = kgo.Record{Key: fmt.Appendf(nil, "%08d", i*7919%100_000), Value: make([]byte, 92), Timestamp: time.UnixMilli(1_700_000_000_000)}
	}
	return all
}

// BenchmarkRead decodes a broker's fetch response into rows.
func BenchmarkRead(b *testing.B) {
	const n = 4000
	p := partOf("", hundred(n))
	p, err := openPart(p.seal())
	if err != nil {
		b.Fatal(err)
	}
	answer := p.appendBatch(nil, 1, 1, 0, func(b []byte) ([]byte, int16) { return b, 0 })
	d, err := raw.NewDecoder(bytesSchema, format.Options{})
	if err != nil {
		b.Fatal(err)
	}
	r := &reader{Source: &Source{cfg: SourceConfig{Topic: "t", Schema: bytesSchema}}, last: -1}
	r.rows = r.newRows(d)
	b.ReportAllocs()
	for done := 0; done < b.N; done += n {
		r.page, r.pos.Offset = page{rest: answer}, 0
		var f connector.Fetch
		if err := r.decode(&f, nil); err != nil || f.Batch.Len() != n {
			b.Fatal(err)
		}
		f.Batch.Release()
	}
}

// BenchmarkWrite encodes rows as record batches, including the work that publishing adds.
func BenchmarkWrite(b *testing.B) {
	const n = 4000
	rows := batch.NewBuilder(bytesSchema)
	for _, r := range hundred(n) {
		rows.Column(0).AppendBytes(r.Key)
		rows.Column(1).AppendBytes(r.Value)
		rows.EndRow(0)
	}
	made := rows.Finish("in", 0)
	defer made.Release()
	s := &Sink{cfg: SinkConfig{Cluster: Cluster{Log: slog.New(slog.DiscardHandler)}, Topic: "t", Schema: bytesSchema}}
	own := &traits{largest: standardLargest, leaders: make([]int32, 8)}
	e, err := newEncoding(s.cfg, &topics{}, own)
	if err != nil {
		b.Fatal(err)
	}
	w := &writer{sink: s, encoding: e, lanes: map[string]*lane{}, since: 1}
	b.ReportAllocs()
	var wire []byte
	for done := 0; done < b.N; done += n {
		if err := w.Write(made); err != nil {
			b.Fatal(err)
		}
		if len(w.sealed) < 16 {
			continue
		}
		for _, c := range w.sealed {
			p, err := openPart(c)
			if err != nil {
				b.Fatal(err)
			}
			wire = p.appendBatch(wire[:0], 1, 1, 0, func(b []byte) ([]byte, int16) { return b, 0 })
		}
		w.Recycle(connector.Transaction{Checkpoint: 1, Chunks: w.sealed})
		w.sealed, w.bytes = nil, 0
	}
}
