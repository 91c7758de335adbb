package parquet

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func TestMissingAndAllNullColumnsAreNullForEveryType(t *testing.T) {
	var want []string
	for id := range 3 {
		want = append(want, fmt.Sprintf(`{"id":%d,"none":null,"ints":null,"missing":null}`, id+1))
	}
	for _, name := range []string{"nulls.parquet", "nulls-v2.parquet"} {
		for _, typ := range []string{"bool", "int8", "int64", "float64", "decimal(9,2)", "utf8", "binary", "date32", "time", "timestamp", "datetime", "list<int32>", "map<utf8,int64>", "struct<n:int32>"} {
			for _, once := range []bool{true, false} {
				if got := read(t, open(t, name), fmt.Sprintf("id:int64,none:%[1]s?,ints:%[1]s?,missing:%[1]s?", typ), once); !slices.Equal(got, want) {
					t.Errorf("%s as %s: got %v", name, typ, got)
				}
			}
		}
		nested := []string{`{"items":[null],"parent":{"n":null},"half":1.5}`, `{"items":[],"parent":null,"half":null}`, `{"items":null,"parent":{"n":null},"half":-0.25}`}
		if got := read(t, open(t, name), "items:list<utf8?>?,parent:struct<n:utf8?>?,half:float64?", true); !slices.Equal(got, nested) {
			t.Errorf("%s: got %v, want %v", name, got, nested)
		}
		if columns, err := open(t, name).Columns(); err != nil || columns.Fields[1].Type.Kind != schema.Utf8 {
			t.Errorf("%s has columns %v, %v", name, columns, err)
		}
	}
}

// omitEmpty writes empty pages the way parquet-java does.
type omitEmpty struct{ compress.Codec }

func (c omitEmpty) Encode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return dst[:0], nil
	}
	return c.Codec.Encode(dst, src)
}

func TestCompressedPageWithoutDataIsRead(t *testing.T) {
	type row struct {
		Value *float32 `parquet:"value,optional"`
	}
	var file bytes.Buffer
	if err := pq.Write(&file, []row{{}}, pq.Compression(omitEmpty{&pq.Snappy}), pq.DataPageVersion(2)); err != nil {
		t.Fatal(err)
	}
	if got := read(t, table(t, file.Bytes()), "value:float32?", true); !slices.Equal(got, []string{`{"value":null}`}) {
		t.Errorf("got %v", got)
	}
}

func TestLargeDictionaryValuesAreReadInSmallBatches(t *testing.T) {
	const rowCount, valueBytes = 100, 100_000
	s := schema.MustParse("m:utf8?")
	r, err := open(t, "repeated.parquet").Rows(s, format.Options{}, format.Place{})
	total := 0
	for err == nil {
		b := batch.NewBuilder(s)
		err = r.Read(b, rowCount, func(bad format.BadRow) { t.Error(bad.Why) })
		if total += b.Len(); b.Len()*valueBytes > maxReadBytes+valueBytes {
			t.Fatalf("one call read %d rows of %d bytes", b.Len(), valueBytes)
		}
	}
	if !errors.Is(err, io.EOF) || total != rowCount {
		t.Errorf("read %d rows: %v", total, err)
	}
}
