package wasmhost

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi"
)

func TestATrapNamesTheLineOfTheGuestsCode(t *testing.T) {
	source, err := os.ReadFile("testdata/hostile.c")
	if err != nil {
		t.Fatal(err)
	}
	h := newHost(t, Options{})
	for _, c := range []struct {
		what     string
		cmd, arg uint32
		kind     error
		at       string // the expected prefix of the line
	}{
		{"a loop", cmdEndless, 0, ErrDeadline, "static NOINLINE void endless("},
		{"a loop without memory", cmdEndlessRegisters, 1, ErrDeadline, "static NOINLINE void endless_registers("},
		{"recursion", cmdTwice, 0, ErrDeadline, "static NOINLINE uint32_t twice("},
		{"deep recursion", cmdDeep, 0, ErrStack, "static NOINLINE uint32_t deep("},
		{"unreachable", cmdTrap, 0, ErrTrap, "  case 20:"},
		{"out of bounds", cmdLoadBeyond, 0, ErrTrap, "  case 21:"},
		{"in a library", cmdExit, 0, ErrExit, "  case 19:"},
	} {
		before, _, found := strings.Cut(string(source), "\n"+c.at)
		if !found {
			t.Fatalf("the source has no line %q", c.at)
		}
		in, handle := newInstance(t, h, hostileWasm, InstanceOptions{})
		_, err := call(t.Context(), in, handle, command(c.cmd, c.arg), CallOptions{})
		want := fmt.Sprintf("(hostile.c:%d)", strings.Count(before, "\n")+2)
		if !errors.Is(err, c.kind) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want %v and %s", c.what, err, c.kind, want)
		}
	}
}

func TestWithoutLineTablesATrapNamesTheFunction(t *testing.T) {
	stack := (&Module{}).frames("weir.yield() i32\n\t.weir.refill()\n\t\t0x12: x:1\n\t.main.(*T).deep(i32,i64) (i32,i32)\n\t\t0x20: x:1\n\t.weir_call(i32,i32,i32) i64")
	trap := Trap{Kind: ErrStack, Export: "weir_call", Stack: stack, Progress: abi.NoCause}
	if text := trap.Error(); !strings.HasSuffix(text, " in main.(*T).deep(i32,i64) (i32,i32)") || len(stack) != 2 {
		t.Errorf("got %s, %q", text, stack)
	}
}

func TestAGoTrapNamesTheLineOfTheUsersFunction(t *testing.T) {
	source, err := os.ReadFile("testdata/goguest/main.go")
	if err != nil {
		t.Fatal(err)
	}
	h := goHost(t)
	for _, c := range []struct {
		what string
		cmd  uint32
		kind error
		name string
		at   string // an expected substring of the line
	}{
		{"a loop", 3, ErrDeadline, "call", "func call("},
		{"memory", 6, ErrMemory, "call", "make([]byte, 1<<20)"},
		{"recursion", 7, ErrStack, "deep", "func deep("},
	} {
		before, _, found := strings.Cut(string(source), c.at)
		if !found {
			t.Fatalf("the source has no %q", c.at)
		}
		in, handle := newInstance(t, h, buildGoGuest(t), InstanceOptions{})
		_, err := call(t.Context(), in, handle, text(c.cmd, 1, ""), CallOptions{})
		want := fmt.Sprintf(" in main.%s(main.go:%d)", c.name, strings.Count(before, "\n")+1)
		if !errors.Is(err, c.kind) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want %v and %s", c.what, err, c.kind, want)
		}
	}
}

func TestAGoTrapOnTheSystemStackNamesTheUsersFunction(t *testing.T) {
	in, handle := newInstance(t, goHost(t), buildGoGuest(t), InstanceOptions{})
	_, err := call(t.Context(), in, handle, text(16, 1, ""), CallOptions{})
	if !errors.Is(err, ErrDeadline) || !strings.Contains(err.Error(), " in main.trace(main.go:") {
		t.Errorf("got %v", err)
	}
}
