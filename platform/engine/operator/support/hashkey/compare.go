package hashkey

import (
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// Mismatches appends to out each i for which row aRows[i] of the key columns a differs from row bRows[i] of b. An index
// is appended once for every column that differs.
func Mismatches(out []int32, a []frame.Column, aRows []int32, b []frame.Column, bRows []int32) []int32 {
	bRows = bRows[:len(aRows)]
	for column := range a {
		x, y := &a[column], &b[column]
		switch kind := x.Type.Kind; {
		case x.Validity != nil || y.Validity != nil || kind != y.Type.Kind:
			out = valueMismatches(out, x, aRows, y, bRows)
		case kind.VarLen():
			out = stringMismatches(out, x, aRows, y, bRows)
		case kind.Width() == 8 && kind != schema.Float64:
			out = integerMismatches(out, x.Int64s(), aRows, y.Int64s(), bRows)
		case kind == schema.Int32 || kind == schema.Date32:
			out = integerMismatches(out, x.Int32s(), aRows, y.Int32s(), bRows)
		default:
			out = valueMismatches(out, x, aRows, y, bRows)
		}
	}
	return out
}

func integerMismatches[T int32 | int64](out []int32, a []T, aRows []int32, b []T, bRows []int32) []int32 {
	for i, r := range aRows {
		if a[r] != b[bRows[i]] {
			out = append(out, int32(i))
		}
	}
	return out
}

func stringMismatches(out []int32, a *frame.Column, aRows []int32, b *frame.Column, bRows []int32) []int32 {
	aOffsets, bOffsets := a.Offsets(), b.Offsets()
	for i, r := range aRows {
		s := bRows[i]
		x, y := a.Bytes[aOffsets[r]:aOffsets[r+1]], b.Bytes[bOffsets[s]:bOffsets[s+1]]
		if len(x) == 1 && len(y) == 1 && x[0] == y[0] {
			continue // flags and codes are common keys, and this avoids a call
		}
		if string(x) != string(y) {
			out = append(out, int32(i))
		}
	}
	return out
}

func valueMismatches(out []int32, a *frame.Column, aRows []int32, b *frame.Column, bRows []int32) []int32 {
	for i, r := range aRows {
		if !equalValues(a, r, b, bRows[i]) {
			out = append(out, int32(i))
		}
	}
	return out
}

func equalValues(a *frame.Column, i int32, b *frame.Column, j int32) bool {
	switch aNull, bNull := a.Null(int(i)), b.Null(int(j)); {
	case aNull || bNull:
		return aNull == bNull
	case a.Type.Kind.VarLen():
		return a.StringAt(int(i)) == b.StringAt(int(j))
	case a.Type.Kind == schema.Decimal:
		scale := max(a.Type.Scale, b.Type.Scale)
		x, xFits := decimalAt(a, i, scale)
		y, yFits := decimalAt(b, j, scale)
		return xFits && yFits && x == y
	}
	return wordAt(a, i) == wordAt(b, j)
}
