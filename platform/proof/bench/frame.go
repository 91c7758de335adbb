package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
	"unsafe"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/access/modulefile"
	"github.com/weirstream/weir/wasmhost"
)

const (
	nativeBinary = "bin/bench-native"
	framedCalls  = 64
	framedRows   = 1024
	framedTurns  = 40 // of all calls, in one measurement
)

// runFrame compares guests to the SDK's Go function compiled natively, all
// behind the same calls: written by the host's codec from columns and state, run,
// and the effects decoded. Processor time alone counts, in turns.
func runFrame(ctx context.Context, c *config) error {
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{})
	if err != nil {
		return err
	}
	defer host.Close(ctx)
	cGuest, err := openFramed(ctx, host, "sdk/c/bench/count_sum.wasm")
	if err != nil {
		return err
	}
	goGuest, err := openFramed(ctx, host, "bin/bench.wasm")
	if err != nil {
		return err
	}
	rustGuest, err := openFramed(ctx, host, "bin/rust.wasm")
	if err != nil {
		return err
	}
	scripts := []*script{
		{name: "python", file: "sdk/python/bench/count_sum.py", function: "count_sum", aim: "150,000"},
		{name: "typescript", file: "sdk/typescript/bench/count_sum.ts", function: "count_sum", aim: "150,000"},
		{name: "python", file: "sdk/python/bench/score.py", function: "whole", aim: "1,000,000", calls: scoreCalls()},
		{name: "typescript", file: "sdk/typescript/bench/score.ts", function: "whole", aim: "1,000,000", calls: scoreCalls()},
	}
	calls := someCalls()
	for _, s := range scripts {
		if err := s.open(ctx, host); err != nil {
			return err
		}
		if s.calls == nil {
			s.calls = calls[:framedCalls/8]
		}
	}
	file, answers, err := goGuest.record(ctx, calls)
	if err != nil {
		return err
	}
	defer os.Remove(file)
	var inC, inGo, inRust, natively, ratioC, ratioGo, ratioRust []float64
	const perTurn = framedTurns * framedCalls * framedRows
	for range max(c.rounds, 5) {
		a, err := goGuest.codec(calls, answers)
		if err != nil {
			return err
		}
		ns, sum, err := replay(ctx, file)
		if err != nil {
			return err
		}
		if want := checksum(answers); sum != want {
			return fmt.Errorf("the native function and the guest return different results: checksum %x, expected %x", sum, want)
		}
		native := float64(a+ns) / perTurn
		x, err := cGuest.time(ctx, calls)
		if err != nil {
			return err
		}
		y, err := goGuest.time(ctx, calls)
		if err != nil {
			return err
		}
		r, err := rustGuest.time(ctx, calls)
		if err != nil {
			return err
		}
		inRust, ratioRust = append(inRust, float64(r)/perTurn), append(ratioRust, float64(r)/float64(x))
		for _, s := range scripts {
			z, err := s.guest.time(ctx, s.calls)
			if err != nil {
				return err
			}
			s.times = append(s.times, float64(z)/float64(framedTurns*len(s.calls)*framedRows))
		}
		natively, inC, inGo = append(natively, native), append(inC, float64(x)/perTurn), append(inGo, float64(y)/perTurn)
		ratioC, ratioGo = append(ratioC, native*perTurn/float64(x)), append(ratioGo, native*perTurn/float64(y))
	}
	fmt.Printf("native Go %4.0f ns of CPU per record, including encoding the call and decoding the effects\n", median(natively))
	fmt.Printf("c         %4.0f ns: %.2f of native throughput\n", median(inC), median(ratioC))
	fmt.Printf("go        %4.0f ns: %.2f of native throughput\n", median(inGo), median(ratioGo))
	fmt.Printf("rust      %4.0f ns: %.2f of the time that C takes\n", median(inRust), median(ratioRust))
	for _, s := range scripts {
		fmt.Printf("%-10s %4.0f ns: %.0f rows per CPU second with %s (target %s)\n", s.name, median(s.times), 1e9/median(s.times), s.function, s.aim)
	}
	return nil
}

// framed is a guest's count_sum, with meter.
type framed struct {
	sig      *frame.Signature
	request  []byte
	instance *wasmhost.Instance
	handle   uint32
	writer   frame.CallWriter
	effects  frame.Effects
}

// script is the same function in a language that is interpreted.
type script struct {
	name, file, function string
	aim                  string
	calls                []frame.Call
	guest                *framed
	times                []float64 // ns a record
}

// open opens the script with the interpreter that runs it, which is in bin.
func (s *script) open(ctx context.Context, host *wasmhost.Host) error {
	variable, interpreter := modulefile.InterpreterVariable, "bin/python.wasm"
	if s.name == "typescript" {
		variable, interpreter = modulefile.JavaScriptVariable, "bin/javascript.wasm"
	}
	if err := os.Setenv(variable, interpreter); err != nil {
		return err
	}
	_, assets, err := modulefile.Read(s.file)
	if err != nil {
		return fmt.Errorf("%w; build it with: go tool task %s", err, s.name)
	}
	var sections []section
	for i, a := range assets {
		body := make([]byte, a.Size())
		a.Put(body)
		sections = append(sections, section{id: abi.OpenSectionAsset, index: uint32(i), body: string(body)})
	}
	s.guest, err = openFunction(ctx, host, interpreter, s.function, sections...)
	return err
}

func openFramed(ctx context.Context, host *wasmhost.Host, file string) (*framed, error) {
	return openFunction(ctx, host, file, "count_sum")
}

func openFunction(ctx context.Context, host *wasmhost.Host, file, function string, assets ...section) (*framed, error) {
	wasm, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("%w; build it with: go tool task guests:bench", err)
	}
	module, err := host.Compile(ctx, wasm)
	if err != nil {
		return nil, err
	}
	f := &framed{}
	if f.instance, err = module.Instantiate(ctx, wasmhost.InstanceOptions{}); err != nil {
		return nil, err
	}
	text, err := f.instance.Describe(ctx, container(frame.KindDescribe, append(assets, section{id: abi.DescribeSectionParams, body: "{}"})...), wasmhost.CallOptions{})
	if err != nil {
		return nil, err
	}
	m, err := manifest.Parse(bytes.Clone(text))
	if err != nil {
		return nil, err
	}
	f.sig = m.Function(function).Signature()
	f.request = container(frame.KindOpen, append(assets, section{id: abi.OpenSectionFunction, body: function},
		section{id: abi.OpenSectionConfig, body: "{}"}, section{id: abi.OpenSectionCapabilities})...)
	f.handle, err = f.instance.Open(ctx, f.request, wasmhost.CallOptions{})
	return f, err
}

type section struct {
	id    uint16
	index uint32
	body  string
}

func container(kind frame.Kind, sections ...section) []byte {
	var w frame.ContainerWriter
	w.Reset(kind)
	for _, s := range sections {
		must := uint16(abi.SectionMustUnderstand)
		if s.id == abi.OpenSectionAsset {
			must = 0
		}
		w.Reserve(s.id, s.index, must, len(s.body))
	}
	out := alignedBytes(w.Size())
	w.Begin(out)
	for i, s := range sections {
		copy(w.Body(i), s.body)
	}
	return out
}

func alignedBytes(n int) []byte {
	words := make([]uint64, (n+7)/8)
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(words))), 8*len(words))[:n]
}

// scoreCalls are batches of two numbers each row.
func scoreCalls() []frame.Call {
	rng := rand.New(rand.NewPCG(5, 6))
	calls := make([]frame.Call, framedCalls/8)
	for i := range calls {
		rows := frame.NewBuilder(schema.MustParse("id:int64,a:float64,b:float64"))
		for j := range framedRows {
			rows.Column(0).AppendInt64(int64(j))
			rows.Column(1).AppendFloat64(rng.Float64())
			rows.Column(2).AppendFloat64(rng.Float64())
		}
		calls[i] = frame.Call{Rows: rows.Rows(), Columns: rows.Columns(), LastGroup: 255}
	}
	return calls
}

// someCalls are batches over the keys of the flow, each key with its state.
func someCalls() []frame.Call {
	rng := rand.New(rand.NewPCG(3, 4))
	columns := schema.MustParse(flowSchema)
	keySchema, err := columns.Project("key")
	if err != nil {
		panic(err)
	}
	pad := bytes.Repeat([]byte{'x'}, padBytes)
	calls := make([]frame.Call, framedCalls)
	for i := range calls {
		rows, keys := frame.NewBuilder(columns), frame.NewBuilder(keySchema)
		numbers := map[int64]uint32{}
		c := &calls[i]
		var states [][]byte
		for j := range framedRows {
			k := rng.Int64N(flowKeys)
			rows.Column(0).AppendInt64(k)
			rows.Column(1).AppendInt64(int64(j))
			rows.Column(2).AppendBytes(pad)
			number, known := numbers[k]
			if !known {
				number = uint32(len(numbers))
				numbers[k] = number
				keys.Column(0).AppendInt64(k)
				states = append(states, row.AppendInt(row.AppendInt(nil, 1, rng.Int64N(100)), 2, rng.Int64N(1<<40)))
			}
			c.RowSlots = append(c.RowSlots, number)
		}
		c.Rows, c.Columns = rows.Rows(), rows.Columns()
		c.Slots, c.Keys = len(states), keys.Columns()
		c.States = []frame.StateValues{{Values: states}}
		c.LastGroup = 255
	}
	return calls
}

// run makes one call.
func (f *framed) run(ctx context.Context, c *frame.Call) ([]byte, error) {
	size, err := f.writer.Prepare(f.sig, c)
	if err != nil {
		return nil, err
	}
	out, err := f.instance.Call(ctx, f.handle, size, func(dst []byte) { f.writer.Write(dst) }, wasmhost.CallOptions{})
	if err != nil {
		return nil, err
	}
	if err := f.effects.Decode(f.sig, c, out); err != nil {
		return nil, err
	}
	if f.effects.Consumed != framedRows {
		return nil, errors.New("a call was only partially consumed")
	}
	return out, nil
}

// record writes the calls to a file, and gives the guest's answers.
func (f *framed) record(ctx context.Context, calls []frame.Call) (name string, answers [][]byte, err error) {
	file, err := os.CreateTemp("", "weir-bench-calls-")
	if err != nil {
		return "", nil, err
	}
	defer file.Close()
	put := func(b []byte) {
		if err == nil {
			_, err = file.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b...))
		}
	}
	put(f.request)
	for i := range calls {
		out, callErr := f.run(ctx, &calls[i])
		if callErr != nil {
			return "", nil, callErr
		}
		answers = append(answers, append(alignedBytes(len(out))[:0], out...))
		size, callErr := f.writer.Prepare(f.sig, &calls[i])
		if callErr != nil {
			return "", nil, callErr
		}
		b := alignedBytes(size)
		f.writer.Write(b)
		put(b)
	}
	return file.Name(), answers, err
}

// time is the processor time of all turns.
func (f *framed) time(ctx context.Context, calls []frame.Call) (time.Duration, error) {
	began := cpu()
	for range framedTurns {
		for i := range calls {
			if _, err := f.run(ctx, &calls[i]); err != nil {
				return 0, err
			}
		}
	}
	return cpu() - began, nil
}

// codec is the processor time of the host's part alone.
func (f *framed) codec(calls []frame.Call, answers [][]byte) (time.Duration, error) {
	buf := alignedBytes(frame.MaxCallBytes)
	began := cpu()
	for range framedTurns {
		for i := range calls {
			size, err := f.writer.Prepare(f.sig, &calls[i])
			if err != nil {
				return 0, err
			}
			f.writer.Write(buf[:size])
			if err := f.effects.Decode(f.sig, &calls[i], answers[i]); err != nil {
				return 0, err
			}
		}
	}
	return cpu() - began, nil
}

// replay runs the native function over the recorded calls in a process of its own.
func replay(ctx context.Context, file string) (took time.Duration, sum uint32, err error) {
	program, err := filepath.Abs(nativeBinary)
	if err != nil {
		return 0, 0, err
	}
	out, err := exec.CommandContext(ctx, program, file, strconv.Itoa(framedTurns)).Output()
	if err != nil {
		return 0, 0, fmt.Errorf("%w; build it with: go tool task guests:bench", err)
	}
	if _, err := fmt.Sscan(string(out), (*int64)(&took), &sum); err != nil {
		return 0, 0, fmt.Errorf("read the output of %s: %w", nativeBinary, err)
	}
	return took, sum, nil
}

func checksum(answers [][]byte) uint32 {
	sum := crc32.NewIEEE()
	for _, a := range answers {
		sum.Write(a)
	}
	return sum.Sum32()
}
