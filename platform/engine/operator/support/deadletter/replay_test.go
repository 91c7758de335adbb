package deadletter

import (
	"bytes"
	"errors"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestAWatchlistNeverMistakesAForgottenKeyForASupersededOne(t *testing.T) {
	ctx := &operator.Context{Identity: operator.Identity{Parallelism: 1}}
	open := func() *Watchlist {
		w, err := OpenWatchlist(ctx, schema.MustParse("k:int32"), []string{"k"})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	w := open()
	var times []int64
	for k := range uint64(MaxWatched + 1) {
		times = append(times, w.Add(Rejection{Keys: []uint64{2 * k, 2*k + 1}}))
	}
	ctx.Restored = w.Items()
	for _, want := range []string{"usud", "uuuu"} { // undeliverable, superseded, delivered; then after a rescale
		w = open()
		for _, hash := range []uint64{2, 3, 4} {
			w.Change(hash)
		}
		for i := range want {
			_, err := w.Check(&Letter{Time: times[i], Keyed: true})
			if (err == nil) != (want[i] == 'd') || errors.Is(err, ErrSuperseded) != (want[i] == 's') {
				t.Errorf("parallelism %d, dead letter %d: got %v, want %c", ctx.Parallelism, i, err, want[i])
			}
		}
		ctx.Parallelism++
	}
}

type lastValue struct {
	operator.Output
	value []byte
}

func (l *lastValue) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	l.value = bytes.Clone(b.Columns[colValue].BytesAt(0))
	return nil
}

func TestADeadLetterKeepsTheValuesOfItsRow(t *testing.T) {
	const row = `{"f":"NaN","i":9007199254740993,"b":"/wA=","t":"1969-01-02T03:04:05.000006Z","s":"","n":null}`
	b, err := (&Letter{Record: Record{Value: []byte(row)}}).Decode(schema.MustParse("f:float64?,i:int64,b:binary,t:timestamp,s:utf8?,n:utf8?"))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Release()
	var out lastValue
	if err := NewWriter(operator.Identity{}, 0, &out).Row("", b, 0); err != nil || string(out.value) != row {
		t.Errorf("got %s and %v, want %s", out.value, err, row)
	}
}
