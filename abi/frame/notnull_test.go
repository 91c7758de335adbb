package frame

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

func TestNotNullColumnsAreEncodedWithoutALeftoverBitmap(t *testing.T) {
	s, err := schema.Parse("n:int64,r:struct<m:int64>?")
	if err != nil {
		t.Fatal(err)
	}
	values := bytesOf([]int64{10, 11, 12})
	row := &s.Fields[1].Type
	columns := []Column{
		{Type: &s.Fields[0].Type, Length: 3, Values: values, Validity: []byte{0b101}},
		{Type: row, Length: 3, Validity: []byte{0b011}, Children: []Column{
			{Type: row.Child(0), Length: 3, Values: values, Validity: []byte{0b011}}, // null only where its struct is
		}},
	}

	got, _, err := Decode(s, Append(nil, s, columns, []int32{0, 2}, 3))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got[0].Int64s(), []int64{10, 12}) || !slices.Equal(got[1].Children[0].Int64s(), []int64{10, 0}) || !got[1].Null(1) {
		t.Errorf("decoded n = %v and r.m = %v, want [10 12] and [10 0] with a null struct", got[0].Int64s(), got[1].Children[0].Int64s())
	}

	if _, _, err := Decode(s, Append(nil, s, columns, nil, 3)); err == nil {
		t.Error("a selected NULL in a NOT NULL column was silently encoded as a value")
	}
}
