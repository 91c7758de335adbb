// Command record writes the calls that the guest benchmark replays to standard output.
//
//	record MODULE FUNCTION
//
// The output is a sequence of containers, each after its length (4 bytes, little-endian). The first one opens the function.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/wasmhost"
)

const (
	recordedCalls = 16
	callRows      = 1024
	distinctKeys  = 100_000
	padBytes      = 84 // a row has 100 bytes
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "record:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 2 {
		return errors.New("usage: record MODULE FUNCTION")
	}
	wasm, assets, err := modulefile.Read(args[0])
	if err != nil {
		return err
	}
	var sections []section
	for i, a := range assets {
		body := make([]byte, a.Size())
		a.Put(body)
		sections = append(sections, section{id: abi.OpenSectionAsset, index: uint32(i), body: string(body)})
	}
	m, err := describe(ctx, wasm, sections)
	if err != nil {
		return err
	}
	function := m.Function(args[1])
	if function == nil {
		return fmt.Errorf("function %s not found", args[1])
	}
	out := appendContainer(nil, container(frame.KindOpen, append(sections, section{id: abi.OpenSectionFunction, body: args[1]},
		section{id: abi.OpenSectionConfig, body: "{}"}, section{id: abi.OpenSectionCapabilities})...))
	calls := counterCalls()
	if args[1] != "count_sum" {
		calls = scoreCalls()
	}
	var w frame.CallWriter
	for i := range calls {
		size, err := w.Prepare(function.Signature(), &calls[i])
		if err != nil {
			return err
		}
		call := make([]byte, size)
		w.Write(call)
		out = appendContainer(out, call)
	}
	_, err = os.Stdout.Write(out)
	return err
}

func appendContainer(out, c []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(out, uint32(len(c))), c...)
}

func describe(ctx context.Context, wasm []byte, assets []section) (*manifest.Manifest, error) {
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: "bin/guests/cache"})
	if err != nil {
		return nil, err
	}
	defer host.Close(ctx)
	module, err := host.Compile(ctx, wasm)
	if err != nil {
		return nil, err
	}
	instance, err := module.Instantiate(ctx, wasmhost.InstanceOptions{})
	if err != nil {
		return nil, err
	}
	text, err := instance.Describe(ctx, container(frame.KindDescribe, append(assets, section{id: abi.DescribeSectionParams, body: "{}"})...), wasmhost.CallOptions{})
	if err != nil {
		return nil, err
	}
	return manifest.Parse(bytes.Clone(text))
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
	out := make([]byte, w.Size())
	w.Begin(out)
	for i, s := range sections {
		copy(w.Body(i), s.body)
	}
	return out
}

// scoreCalls returns calls for the vectorized function.
func scoreCalls() []frame.Call {
	rng := rand.New(rand.NewPCG(5, 6))
	calls := make([]frame.Call, recordedCalls)
	for i := range calls {
		rows := frame.NewBuilder(schema.MustParse("id:int64,a:float64,b:float64"))
		for j := range callRows {
			rows.Column(0).AppendInt64(int64(j))
			rows.Column(1).AppendFloat64(rng.Float64())
			rows.Column(2).AppendFloat64(rng.Float64())
		}
		calls[i] = frame.Call{Rows: rows.Rows(), Columns: rows.Columns(), LastGroup: 255}
	}
	return calls
}

// counterCalls returns calls for the keyed counter, with a state for each key.
func counterCalls() []frame.Call {
	rng := rand.New(rand.NewPCG(3, 4))
	columns := schema.MustParse("key:int64,value:int64,pad:utf8")
	keySchema, err := columns.Project("key")
	if err != nil {
		panic(err)
	}
	pad := bytes.Repeat([]byte{'x'}, padBytes)
	calls := make([]frame.Call, recordedCalls)
	for i := range calls {
		rows, keys := frame.NewBuilder(columns), frame.NewBuilder(keySchema)
		numbers := map[int64]uint32{}
		c := &calls[i]
		var states [][]byte
		for j := range callRows {
			k := rng.Int64N(distinctKeys)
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
