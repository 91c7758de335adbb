package changejson

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func FuzzRecordKeys(f *testing.F) {
	f.Add([]byte(`{"id":1,"day":2}`))
	f.Add([]byte(`{"schema":{"fields":[{"field":"id",` + cents + `}]},"payload":{"id":"MDk=","day":"2026-01-01"}}`))
	f.Add([]byte(`{"payload":{},"schema":`))
	key := schema.MustParse("id:decimal(10,2),day:date32")
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := NewKeyDecoder(key, format.Options{}.TimeUnit, true)
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(key)
		err = d.Decode(b, &format.Record{Value: text})
		if rows := b.Rows.Columns()[0].Length; (err == nil) != (rows == 1) {
			t.Errorf("decoded %d rows with error %v", rows, err)
		}
	})
}
