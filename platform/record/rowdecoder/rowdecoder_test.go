package rowdecoder

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// firstByte decodes the first byte of a value.
type firstByte struct{}

func (firstByte) Decode(b *batch.Builder, r *format.Record) error {
	b.Column(0).AppendInt64(int64(r.Value[0]))
	return nil
}

// eachByte decodes each byte of a value as an insert.
type eachByte struct{ firstByte }

func (eachByte) DecodeChanges(b *batch.Builder, r *format.Record) (kinds []batch.Kind, _ error) {
	for _, n := range r.Value {
		b.Column(0).AppendInt64(int64(n))
		kinds = append(kinds, batch.Insert)
	}
	return kinds, nil
}

func open(decoder format.Decoder, cfg Config) *Decoder {
	cfg.Metadata = []recordmeta.Column{recordmeta.Offset}
	return New(batch.NewBuilder(schema.MustParse("n:int64,at:int64")), decoder, cfg)
}

func TestEachRowOfAChangeHasTheOffsetOfItsRecord(t *testing.T) {
	invalid := errors.New("invalid")
	for numbered, rows := range map[bool][]int32{false: {0, 0, 0}, true: {0, 1, 0}} {
		d := open(eachByte{}, Config{NumberChanges: numbered, Complete: func(_ *format.Record, rows int, _ []batch.Kind) error {
			if rows > 2 {
				return invalid
			}
			return nil
		}})
		for i, value := range [][]byte{{1, 2}, {}, {3, 4, 5}, {6}} {
			if err := d.Decode(&format.Record{Value: value}, connector.Offset{Sequence: uint64(10 + i)}); errors.Is(err, invalid) != (i == 2) {
				t.Errorf("record %d: got the error %v", i, err)
			}
		}
		var f connector.Fetch
		d.Take(&f)
		b := f.Batch
		if !slices.Equal(b.Columns[0].Int64s(), []int64{1, 2, 6}) || !slices.Equal(b.Columns[1].Int64s(), []int64{10, 10, 13}) ||
			!slices.Equal(b.Origin.Sequences, []uint64{10, 10, 13}) || !slices.Equal(b.Origin.Rows, rows) {
			t.Errorf("got the values %v, the metadata %v and the origin %v", b.Columns[0].Int64s(), b.Columns[1].Int64s(), b.Origin)
		}
		b.Release()
	}
}

func TestTraceContextsStayWithTheirRows(t *testing.T) {
	parent := []byte("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	for traces, want := range map[bool][]connector.Traced{false: nil, true: {{Row: 1, Context: trace.Parse(parent)}, {Row: 2, Context: trace.Parse(parent)}}} {
		d := open(firstByte{}, Config{Traces: traces})
		for i, header := range []string{trace.Header, "other", trace.Header, webHeader} {
			if err := d.Decode(&format.Record{Value: []byte{1}, Headers: map[string][]byte{header: parent}}, connector.Offset{}); err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				d.Reset()
			}
		}
		var f, empty connector.Fetch
		d.Take(&f)
		d.Take(&empty)
		if !slices.Equal(f.Traced, want) || empty.Batch != nil || empty.Traced != nil {
			t.Errorf("got %v and then %+v, want %v", f.Traced, empty, want)
		}
		f.Batch.Release()
	}
}

func TestRejectClassifiesTheError(t *testing.T) {
	d, r := open(nil, Config{Origin: "t", Partition: 2}), &format.Record{Key: []byte("k"), Value: []byte("v"), TimeMicros: 5}
	raw := connector.Raw{Key: r.Key, Value: r.Value, TimeMicros: 5, Topic: "t", Partition: 2, Sequence: 3, Row: 4}
	for err, want := range map[error]connector.Rejected{errors.New("invalid"): {}, format.Truncated(false): {Fatal: true}, format.ErrForeignKey: {Opaque: true}} {
		want.Record, want.Reason, want.Position = raw, err.Error(), "here"
		if got := d.Reject(r, raw.Offset(), "here", err); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
