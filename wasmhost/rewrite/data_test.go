package rewrite

import (
	"bytes"
	"slices"
	"testing"
)

func TestOnlyTheNonzeroPartsOfAMemoryAreWritten(t *testing.T) {
	memory := make([]byte, 3*pageBytes)
	copy(memory[5:], "one\x00two")
	copy(memory[pageBytes-2:], "over the edge")
	memory[len(memory)-1] = 7
	parts := segments(memory)
	again := make([]byte, len(memory))
	for _, s := range parts {
		copy(again[s.Offset:], s.Bytes)
	}
	if len(parts) != 3 || !bytes.Equal(again, memory) {
		t.Errorf("%d parts, want 3, which make the same memory: %v", len(parts), bytes.Equal(again, memory))
	}
	if parts := segments(make([]byte, pageBytes)); len(parts) != 0 {
		t.Errorf("%d parts of nothing", len(parts))
	}
}

// module with a memory of one page, a function, two exports and a segment at 8.
var withData = slices.Concat(wasmMagic, coreVersion,
	[]byte{secType, 4, 1, 0x60, 0, 0}, []byte{secFunction, 2, 1, 0}, []byte{secMemory, 3, 1, 0, 1},
	[]byte{secExport, 9, 2, 1, 'a', kindFunc, 0, 1, 'm', kindMemory, 0}, []byte{secCode, 4, 1, 2, 0, opEnd},
	[]byte{secData, 9, 1, 0, opI32Const, 8, opEnd, 3, 'x', 'y', 'z'})

func TestAModuleBeginsWithThePresetMemory(t *testing.T) {
	memory := make([]byte, 2*pageBytes)
	copy(memory[pageBytes+100:], "warm")
	out, err := Preset(withData, memory, "a")
	if err != nil {
		t.Fatal(err)
	}
	res, err := Rewrite(out, Policy{TakeData: true})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(res.Report.Exports, []string{"m"}) || res.Report.MemoryMin != 2 {
		t.Errorf("%+v", res.Report)
	}
	if len(res.Data) != 1 || res.Data[0].Offset != pageBytes+100 || string(res.Data[0].Bytes) != "warm" || bytes.Contains(res.Wasm, []byte("warm")) {
		t.Errorf("%+v, or the module has it still", res.Data)
	}
}

func TestSegmentsStayWhereOnlyTheEngineCanPlaceThem(t *testing.T) {
	outside := bytes.Replace(withData, []byte{opI32Const, 8, opEnd}, []byte{opI32Const, 0x7f, opEnd}, 1) // -1 means the end of 4 GiB
	for _, c := range []struct {
		wasm  []byte
		taken int
	}{{withData, 1}, {outside, 0}} {
		res, err := Rewrite(c.wasm, Policy{TakeData: true})
		if err != nil {
			t.Fatal(err)
		}
		if len(res.Data) != c.taken || bytes.Contains(res.Wasm, []byte("xyz")) == (c.taken > 0) {
			t.Errorf("%d segments are taken, want %d", len(res.Data), c.taken)
		}
	}
}
