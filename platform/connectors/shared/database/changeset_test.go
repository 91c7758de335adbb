package database

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestOnlyTheNewestRowOfEachKeyIsVisitedWithAnyIndexSize(t *testing.T) {
	random, columns := rand.New(rand.NewPCG(testseed.Next(t), 0)), schema.MustParse("n:int64,version:int64")
	changes := changeSet{sink: &Sink{cfg: SinkConfig{Schema: columns, Key: []string{"n"}}}, transactions: make([]connector.Transaction, 5)}
	newest := map[int]string{}
	for version := range 15 {
		rows := batch.NewBuilder(columns)
		for _, n := range random.Perm(200)[:1+random.IntN(100)] {
			kind := []batch.Kind{batch.Insert, batch.Delete}[random.IntN(2)]
			rows.Column(0).AppendInt64(int64(n))
			rows.Column(1).AppendInt64(int64(version))
			rows.EndChange(0, kind)
			newest[n] = fmt.Sprint(n, version, kind == batch.Delete)
		}
		b := rows.Finish("", 0)
		chunk, err := rowbuffer.EncodeChanges(new(frame.StoredEncoder), b)
		if b.Release(); err != nil {
			t.Fatal(err)
		}
		changes.transactions[version/3].Chunks = append(changes.transactions[version/3].Chunks, chunk)
	}
	for _, maxKeys := range []int{1, 120, maxIndexedKeys} {
		err := changes.index(t.Context(), maxKeys)
		var got []string
		for _, kind := range []changeKind{upserts, deletes} {
			if err != nil {
				break
			}
			err = changes.each(t.Context(), kind, func(b *batch.Batch, rows []int32, _ Statements) error {
				for _, row := range rows {
					got = append(got, fmt.Sprint(b.Columns[0].Int64s()[row], b.Columns[1].Int64s()[row], kind == deletes))
				}
				return nil
			})
		}
		if err != nil || len(got) != len(newest) {
			t.Fatalf("index size %d: got %d rows and error %v, want %d rows", maxKeys, len(got), err, len(newest))
		}
		for _, want := range newest {
			if !slices.Contains(got, want) {
				t.Fatalf("index size %d: row %s is missing", maxKeys, want)
			}
		}
	}
}
