package batch

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
)

func TestOnlyRowsWithLongKeysAreRejectedAndTheOthersAreHashed(t *testing.T) {
	before := Live()
	b := NewBuilder(schema.MustParse("k:utf8,n:int64"))
	for i, k := range []string{"a", strings.Repeat("x", 5000), "b", strings.Repeat("y", 4096), strings.Repeat("z", 4095)} {
		b.Column(0).AppendString(k)
		b.Column(1).AppendInt64(int64(i))
		b.EndRow(0)
	}
	keyer, err := NewKeyer(b.Schema(), []string{"k"})
	if err != nil {
		t.Fatal(err)
	}
	keyer.Narrow()
	var refused []int
	got, err := keyer.EncodeFitting(b.Finish("", 0), func(reason string, _ *Batch, row int) error {
		if !strings.Contains(reason, "4096") {
			t.Errorf("the reason does not name the limit: %s", reason)
		}
		refused = append(refused, row)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	// A key is a presence byte followed by its bytes.
	if !slices.Equal(refused, []int{1, 3}) || !slices.Equal(got.Sel, []int32{0, 2, 4}) {
		t.Errorf("refused are %v, left are %v", refused, got.Sel)
	}
	if len(keyer.Hashes) != 3 || keyer.Hashes[1] != key.Hash([]byte("\x02b")) {
		t.Errorf("hashes %x", keyer.Hashes)
	}
	got.Release()
	if n := Live() - before; n != 0 {
		t.Errorf("%d batches are still alive", n)
	}
}
