package sandbox

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/weirstream/weir/platform/base/testseed"
)

const (
	bulkPages    = 8
	bulkElements = 2000 // of the table and of the passive segments
)

// bulkInstructions take a destination, a source or value, and a length.
var bulkInstructions = []struct {
	name string
	code code
}{
	{"memory.init", code{0xfc, 8, 0, 0}},
	{"memory.copy", code{0xfc, 10, 0, 0}},
	{"memory.fill", code{0xfc, 11, 0}},
	{"table.init", code{0xfc, 12, 0, 0}},
	{"table.copy", code{0xfc, 14, 0, 0}},
	{"table.fill", code{opLocalSet, 2, opDrop, 0xd2, 1, opLocalGet, 2, 0xfc, 17, 0}},
	{"table.grow", code{opLocalSet, 2, opDrop, opDrop, 0xd2, 2, opLocalGet, 2, 0xfc, 15, 0, opDrop}},
}

// bulkModule exports a function for each instruction. The table contains functions that return their own index, and the
// export "element" calls one of them.
func bulkModule(r *rand.Rand) code {
	const constants = 3
	var types, exports, bodies []code
	for i := range byte(constants) {
		types, bodies = append(types, code{0}), append(bodies, sized(code{0, opI32Const, i, opEnd}))
	}
	export := func(name string, typ byte, body code) {
		exports = append(exports, exportFunction(name, len(bodies)))
		types, bodies = append(types, code{typ}), append(bodies, sized(join(code{0}, body, code{opEnd})))
	}
	export("element", 1, code{opLocalGet, 0, 0x11, 0, 0})
	for _, in := range bulkInstructions {
		export(in.name, 2, join(code{opLocalGet, 0, opLocalGet, 1, opLocalGet, 2}, in.code))
	}
	segment := make(code, bulkElements)
	for i := range segment {
		segment[i] = byte(r.IntN(constants))
	}
	return module(
		section(sectionType, code{typeFunction, 0, 1, typeI32}, code{typeFunction, 1, typeI32, 1, typeI32}, code{typeFunction, 3, typeI32, typeI32, typeI32, 0}),
		section(sectionFunction, types...),
		section(sectionTable, join(code{typeFuncref, 1}, unsigned(bulkElements), unsigned(2*bulkElements))),
		section(sectionMemory, code{0, bulkPages}),
		section(sectionExport, exports...),
		section(sectionElement, join(code{1, 0}, sized(segment)), join(code{0, opI32Const, 0, opEnd}, sized(segment))),
		code{sectionDataCount, 1, 1},
		section(sectionCode, bodies...),
		section(sectionData, join(code{1}, sized(segment))),
	)
}

// The meter charges long bulk instructions by length, and cuts those on memory into pieces of 128 KiB.
func TestBulkInstructionsHaveTheSameEffectAsInTheInterpreter(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	wasm, initial := bulkModule(r), make([]byte, bulkPages<<16)
	for i := range initial {
		initial[i] = byte(r.Uint32())
	}
	want, got := interpreted.instantiate(t, wasm, wazero.NewModuleConfig()), rewritten.instantiate(t, wasm, wazero.NewModuleConfig())
	offsets := []uint64{0, 7, 900, 200_000, 1<<32 - 5}
	for _, in := range bulkInstructions {
		for _, length := range []uint64{0, 128, 129, 1024, 1025, 128 << 10, 128<<10 + 1, 300_001, bulkPages << 16, 1<<32 - 1} {
			for i := range len(offsets) * len(offsets) {
				args := []uint64{offsets[i%len(offsets)], offsets[i/len(offsets)], length}
				wantTrap, wantState := bulkEffect(t, want, initial, in.name, args)
				gotTrap, gotState := bulkEffect(t, got, initial, in.name, args)
				if gotTrap != wantTrap || !bytes.Equal(gotState, wantState) {
					t.Fatalf("%s%v: got the trap %s, want %s; the states are equal: %t", in.name, args, gotTrap, wantTrap, bytes.Equal(gotState, wantState))
				}
			}
		}
	}
}

// bulkEffect returns the trap of a call, and the memory or a sample of the table after the call.
func bulkEffect(t *testing.T, m api.Module, initial []byte, name string, args []uint64) (trap string, state []byte) {
	m.Memory().Write(0, initial)
	_, err := m.ExportedFunction(name).Call(t.Context(), slices.Clone(args)...)
	trap, _, _ = strings.Cut(fmt.Sprint(err), "\n")
	if strings.HasPrefix(name, "memory") {
		state, _ = m.Memory().Read(0, m.Memory().Size())
		return trap, state
	}
	element := m.ExportedFunction("element")
	for i := uint64(0); i < 2*bulkElements; i += 61 {
		result, err := element.Call(t.Context(), i)
		if err != nil {
			break
		}
		state = append(state, byte(result[0]))
	}
	return trap, state
}
