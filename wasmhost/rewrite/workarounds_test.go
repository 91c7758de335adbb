package rewrite_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/weirstream/weir/wasmhost/rewrite"
)

// callBothForms calls the function f of a module after Rewrite and after Patch. platform/proof/sandbox has the exhaustive
// comparison.
func callBothForms(t *testing.T, signature, body []byte, want uint64, args ...uint64) {
	t.Helper()
	wasm := mod{types: [][]byte{signature}, funcs: [][]byte{{0}}, codes: [][]byte{body}, exports: [][]byte{cat(name("f"), []byte{0, 0})}}.bytes()
	rewritten, err := rewrite.Rewrite(wasm, rewrite.Policy{})
	if err != nil {
		t.Fatal(err)
	}
	patched, err := rewrite.Patch(wasm)
	if err != nil {
		t.Fatal(err)
	}
	r := wazero.NewRuntime(t.Context())
	defer r.Close(t.Context())
	yieldModule(t.Context(), t, r, func() {}, 1000)
	for form, wasm := range map[string][]byte{"Rewrite": rewritten.Wasm, "Patch": patched} {
		m, err := r.Instantiate(t.Context(), wasm)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := m.ExportedFunction("f").Call(t.Context(), args...); err != nil || got[0] != want {
			t.Errorf("after %s, f%v = %v, %v; want %d", form, args, got, err, want)
		}
	}
}

func TestABitTestTakesTheRightBranch(t *testing.T) {
	and := []byte{0x20, 0, 0x20, 1, 0x83}
	for title, condition := range map[string][]byte{
		"0 < a&b":              cat([]byte{0x42, 0}, and, []byte{0x53}),
		"a&b > 0, unsigned":    cat(and, []byte{0x42, 0, 0x56}),
		"zero in a local":      cat([]byte{0x20, 2}, and, []byte{0x53}),
		"zero from a block":    cat([]byte{0x02, 0x7e, 0x42, 0, 0x0b}, and, []byte{0x53}),
		"AND in a local":       cat(and, []byte{0x21, 2, 0x42, 0, 0x20, 2, 0x53}),
		"AND shifted by 64":    cat([]byte{0x42, 0}, and, []byte{0x42, 0xc0, 0, 0x86, 0x53}),
		"a second AND between": cat([]byte{0x42, 0}, and, and, []byte{0x1a, 0x53}),
	} {
		t.Run(title, func(t *testing.T) {
			body := code([]byte{1, 1, 0x7e}, cat(condition, []byte{0x04, 0x7e, 0x42, 1, 0x05, 0x42, 0, 0x0b})...)
			callBothForms(t, typ(tI64+tI64, tI64), body, 1, 6, 2)
			callBothForms(t, typ(tI64+tI64, tI64), body, 0, 6, 1)
		})
	}
}

func TestASignedRemainderDoesNotOverflow(t *testing.T) {
	for _, c := range []struct {
		x    int64
		y    int8
		want int64
	}{{math.MinInt64, -1, 0}, {7, -1, 0}, {-7, 3, -1}, {7, -3, 1}} {
		t.Run(fmt.Sprint(c.x, "%", c.y), func(t *testing.T) {
			for _, divisor := range [][]byte{{0x20, 1}, {0x42, byte(c.y) & 0x7f}} {
				callBothForms(t, typ(tI64+tI64, tI64), code(nil, cat([]byte{0x20, 0}, divisor, []byte{0x81})...), uint64(c.want), uint64(c.x), uint64(c.y))
			}
		})
	}
}
