package file

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

func BenchmarkRead(b *testing.B) {
	s := schema.MustParse("departure:timestamp,origin:utf8,destination:utf8,delay:int32,distance:int32")
	const records = 200_000
	for _, c := range []struct{ name, text string }{
		{"csv", "departure,origin,destination,delay,distance\n" + strings.Repeat("2001-01-01T00:47:00Z,DTW,LAS,66,1750\n", records)},
		{"json", strings.Repeat(`{"departure":"2001-01-01T00:47:00Z","origin":"DTW","destination":"LAS","delay":66,"distance":1750}`+"\n", records)},
	} {
		b.Run(c.name, func(b *testing.B) {
			path := write(b, b.TempDir()+"/a", c.text)
			b.SetBytes(int64(len(c.text)))
			b.ReportAllocs()
			for b.Loop() {
				source, err := NewSource(SourceConfig{
					Path: path, Schema: s, Text: textfile.Options{Format: c.name, Header: textfile.WithHeader},
					NewDecoder: func(o format.Options) (format.Decoder, error) { return all.NewDecoder(c.name, s, o) },
				})
				if err != nil {
					b.Fatal(err)
				}
				if n := count(b, source, path); n != records {
					b.Fatalf("%d records", n)
				}
			}
			b.ReportMetric(float64(records*b.N)/b.Elapsed().Seconds(), "records/s")
		})
	}
}

func count(b *testing.B, source *Source, path string) (n int) {
	r, err := source.Open(b.Context(), connector.Split{ID: path}, nil)
	if err != nil {
		b.Fatal(err)
	}
	for {
		f, err := r.Next(b.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			b.Fatal(err)
		}
		n += f.Batch.Len()
		f.Batch.Release()
	}
	if err := r.Close(); err != nil {
		b.Fatal(err)
	}
	return n
}
