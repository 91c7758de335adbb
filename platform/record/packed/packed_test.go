package packed

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

var every = schema.MustParse("a:bool?,b:int8,c:int16?,d:int32,e:int64?,f:float32,g:float64?,h:decimal(38,2)?,i:utf8?,j:binary,k:date32,l:datetime?,m:list<int32?>?,n:struct<x:utf8?,y:int64>?,o:map<utf8,int64?>?")

// fill appends two rows: one of values, one of nulls and zeros.
func fill(b *frame.Builder) {
	b.Column(0).AppendBool(true)
	b.Column(1).AppendInt8(-3)
	b.Column(2).AppendInt16(300)
	b.Column(3).AppendInt32(-70000)
	b.Column(4).AppendInt64(1 << 40)
	b.Column(5).AppendFloat32(1.5)
	b.Column(6).AppendFloat64(-0.1)
	b.Column(7).AppendDecimal(-1, 5)
	b.Column(8).AppendString("søster")
	b.Column(9).AppendBytes([]byte{0, 255})
	b.Column(10).AppendInt32(19000)
	b.Column(11).AppendInt64(-1)
	b.Column(12).AppendList()
	b.Column(12).Child(0).AppendInt32(7)
	b.Column(12).Child(0).AppendNull()
	b.Column(13).AppendStruct()
	b.Column(13).Child(0).AppendNull()
	b.Column(13).Child(1).AppendInt64(9)
	b.Column(14).AppendMap()
	b.Column(14).AppendEntry()
	b.Column(14).MapKey().AppendString("k")
	b.Column(14).MapValue().AppendInt64(4)
	for i := range every.Fields {
		b.Column(i).AppendNull()
	}
}

func TestRowsRoundTrip(t *testing.T) {
	in, out := frame.NewBuilder(every), frame.NewBuilder(every)
	fill(in)
	f := New(every)
	for row := range 2 {
		if err := f.Read(f.Append(nil, in.Columns(), row), out, 0); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(in.AppendTo(nil), out.AppendTo(nil)) {
		t.Error("the rows came back otherwise")
	}
}

func TestEqualNumbersHaveEqualBytes(t *testing.T) {
	s := schema.MustParse("x:float64")
	b := frame.NewBuilder(s)
	for _, v := range []float64{0, math.Copysign(0, -1), math.NaN(), math.Float64frombits(0x7ff8000000000099)} {
		b.Column(0).AppendFloat64(v)
	}
	f := New(s)
	row := func(i int) string { return string(f.Append(nil, b.Columns(), i)) }
	if row(0) != row(1) || row(2) != row(3) || row(0) == row(2) {
		t.Error("0 and -0, and every NaN, are one value")
	}
}

func FuzzRead(f *testing.F) {
	b := frame.NewBuilder(every)
	fill(b)
	format := New(every)
	f.Add(format.Append(nil, b.Columns(), 0))
	f.Add(format.Append(nil, b.Columns(), 1))
	f.Fuzz(func(t *testing.T, packed []byte) {
		out := frame.NewBuilder(every)
		if err := format.Read(packed, out, 0); err != nil {
			return
		}
		again := frame.NewBuilder(every)
		first := format.Append(nil, out.Columns(), 0) // with one form of NaN, of zero and of true
		if err := format.Read(first, again, 0); err != nil {
			t.Fatalf("what was read cannot be read again: %v", err)
		}
		if second := format.Append(nil, again.Columns(), 0); !bytes.Equal(first, second) {
			t.Fatalf("packed as %x, and then as %x", first, second)
		}
	})
}

// Append and Read handle integers and strings themselves. appendValue is the general form.
func TestGeneratedRowsHaveTheGeneralEncoding(t *testing.T) {
	s := schema.MustParse("a:int64?,b:utf8?,c:datetime?,d:binary?,e:int32?")
	r, f := rand.New(rand.NewPCG(1, 2)), New(s)
	for range 300 {
		in, out, want := frame.NewBuilder(s), frame.NewBuilder(s), []byte{0}
		for i := range s.Fields {
			switch c := in.Column(i); {
			case r.IntN(4) == 0:
				c.AppendNull()
				continue
			case c.Type().Kind.VarLen():
				c.AppendBytes(bytes.Repeat([]byte{byte(r.IntN(128))}, r.IntN(2)*125+r.IntN(6)))
			default:
				c.AppendInt(int64(r.Uint64()) >> (64 - 8*c.Type().Kind.Width()))
			}
			want[0] |= 1 << i
			want = f.appendValue(want, in.View(i), 0)
		}
		if got := f.Append(nil, in.Columns(), 0); !bytes.Equal(got, want) {
			t.Fatalf("packed %x, want %x", got, want)
		}
		if err := f.Read(want, out, 0); err != nil || !bytes.Equal(in.AppendTo(nil), out.AppendTo(nil)) {
			t.Fatalf("%x was read as a different row: %v", want, err)
		}
		for n := range want {
			if f.Read(want[:n], out, 0) == nil {
				t.Fatalf("the first %d bytes of %x were accepted", n, want)
			}
		}
	}
}

func TestNegativeZeroIsNotCanonical(t *testing.T) {
	b := frame.NewBuilder(schema.MustParse("a:list<float32>"))
	b.Column(0).AppendList()
	for i, v := range []float64{0, math.Copysign(0, -1)} {
		if b.Column(0).Child(0).AppendFloat32(float32(v)); Canonical(b.Columns()) != (i == 0) {
			t.Errorf("Canonical is wrong for %v", v)
		}
	}
}
