package local

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/tools/modulefile"
	"github.com/weirstream/weir/wasmhost"
)

// replayTimeout is longer than a server's call timeout, because debugging is not time-critical.
const replayTimeout = time.Minute

// Replayed is the result of replaying a recorded call.
type Replayed struct {
	Time    time.Time
	Causes  int
	Differs string   // how the result differs from the recording, or empty
	Died    string   // why the replayed call trapped
	Logs    []string // the function's log output
}

// Replay repeats recorded calls with a module, which may differ from the recorded one.
func Replay(ctx context.Context, file, module string, tell func(Replayed)) error {
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("read calls: %w", err)
	}
	defer f.Close()
	wasm, assets, err := modulefile.Read(module)
	if err != nil {
		return fmt.Errorf("read module: %w", err)
	}
	host, err := wasmhost.NewHost(ctx, wasmhost.Options{CacheDir: cacheDir()})
	if err != nil {
		return err
	}
	defer func() { _ = host.Close(context.WithoutCancel(ctx)) }()
	store := modules.New(host, memblob.New(memblob.Options{}))
	pushed, err := store.Push(ctx, wasm, assets...)
	if err != nil {
		return fmt.Errorf("%s: %w", module, err)
	}
	r := replay{store: store, digest: pushed.Digest.String()}
	lines := bufio.NewReader(f)
	for n := 1; ; n++ {
		line, err := lines.ReadBytes('\n')
		if line = bytes.TrimSpace(line); len(line) > 0 {
			var m weirv1.RecordCallsResponse
			if err := decodeRecording(line, &m); err != nil {
				return fmt.Errorf("%s:%d: invalid recorded call: %w", file, n, err)
			}
			for _, c := range m.GetCalls() {
				again, err := r.call(ctx, &m, c)
				if err != nil {
					return fmt.Errorf("%s:%d: %w", file, n, err)
				}
				tell(again)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

type replay struct {
	store    *modules.Store
	digest   string
	function string
	opening  *wasmhost.Opening
	instance *wasmhost.Instance
	handle   uint32
	recordedHost
}

// open instantiates the function that a message names, unless the current instance is alive and runs that function.
func (r *replay) open(ctx context.Context, m *weirv1.RecordCallsResponse) error {
	if r.instance != nil && !r.instance.Dead() && r.function == m.GetFunction() {
		return nil
	}
	module, known, err := r.store.Module(ctx, r.digest)
	if err != nil {
		return err
	}
	if module == nil {
		return errors.New("calls can be replayed only in the sandbox")
	}
	f := known.Function(m.GetFunction())
	if f == nil {
		return fmt.Errorf("the module has no function %q", m.GetFunction())
	}
	assets, err := r.store.Assets(ctx, r.digest)
	if err != nil {
		return err
	}
	config, err := new(udf.Secrets).Expand(ctx, json.RawMessage(m.GetConfig()), "", secretFromEnvironment)
	if err != nil {
		return err
	}
	imports, err := udf.OpenModels(ctx, r.store, r.digest, f, &r.recordedHost)
	if err != nil {
		return err
	}
	r.function = m.GetFunction()
	r.opening = module.Opening("", udf.OpenRequest(udf.Config{Config: config}, known, f, assets), wasmhost.InstanceOptions{Imports: imports})
	r.instance, r.handle, err = r.opening.Instance(ctx)
	return err
}

func (r *replay) call(ctx context.Context, m *weirv1.RecordCallsResponse, c *weirv1.RecordedCall) (Replayed, error) {
	if err := r.open(ctx, m); err != nil {
		return Replayed{}, err
	}
	r.recordedHost = recordedHost{reads: c.GetReads()}
	out := Replayed{Time: c.GetTime().AsTime(), Causes: int(c.GetCauses())}
	answer, err := r.instance.Call(ctx, r.handle, len(c.GetCall()), func(dst []byte) { copy(dst, c.GetCall()) }, wasmhost.CallOptions{
		Deadline: time.Now().Add(replayTimeout), ClockMicros: c.GetTime().AsTime().UnixMicro(), Entropy: wasmhost.StoredEntropy(c.GetEntropy(), c.GetSeed()),
	})
	out.Logs = r.lines
	var trap *wasmhost.Trap
	switch {
	case errors.As(err, &trap):
		out.Died = trap.Report()
		if c.GetTrap() == "" {
			out.Differs = "the call crashed, but it succeeded in the recording"
		}
	case err != nil:
		return out, err
	case c.GetTrap() != "":
		out.Differs = "the call succeeded, but it crashed in the recording"
	default:
		out.Differs = difference(c.GetAnswer(), answer)
	}
	if out.Differs == "" && r.strayed {
		out.Differs = "the call reads different state than in the recording"
	}
	return out, nil
}

// parts describes the sections of a result for users.
var parts = map[uint16]string{
	abi.EffectsSectionResult: "the number of processed rows or timers", abi.EffectsSectionText: "the error message", abi.EffectsSectionOutput: "rows of output %d", abi.EffectsSectionCauses: "causes of rows of output %d",
	abi.EffectsSectionTimes: "times of rows of output %d", abi.EffectsSectionKinds: "kinds of rows of output %d", abi.EffectsSectionWrites: "the new value of state %d", abi.EffectsSectionChanges: "timers",
}

// difference names the first section in which two results differ. It returns an empty string if they are equal.
func difference(was, is []byte) string {
	if bytes.Equal(was, is) {
		return ""
	}
	a, errA := frame.ReadContainer(was, frame.KindEffects)
	b, errB := frame.ReadContainer(is, frame.KindEffects)
	if errA != nil || errB != nil {
		return "the result"
	}
	for _, pair := range [][2]frame.Container{{a, b}, {b, a}} {
		for i := range pair[0].Len() {
			s := pair[0].At(i)
			if other, there := pair[1].Section(s.ID, s.Index); !there || !bytes.Equal(s.Body, other) {
				text := parts[s.ID]
				if strings.Contains(text, "%d") {
					text = fmt.Sprintf(text, s.Index)
				}
				return text
			}
		}
	}
	return "the order of the result's sections"
}

// recordedHost replays the recorded state reads of a function in order.
type recordedHost struct {
	reads   []*weirv1.RecordedRead
	strayed bool
	lines   []string
}

func (m *recordedHost) next(dst []byte) int64 {
	if len(m.reads) == 0 || len(m.reads[0].GetBytes()) > len(dst) {
		m.strayed = true
		return -1
	}
	read := m.reads[0]
	m.reads = m.reads[1:]
	copy(dst, read.GetBytes())
	return read.GetResult()
}

// Log implements wasmhost.Imports.
func (m *recordedHost) Log(_ int, line []byte) { m.lines = append(m.lines, string(line)) }

// Metric implements wasmhost.Imports.
func (m *recordedHost) Metric(int, []byte, float64) {}

// StateGet implements wasmhost.Imports.
func (m *recordedHost) StateGet(_ wasmhost.Access, _, _ uint32, _, dst []byte) (int64, error) {
	return m.next(dst), nil
}

// StateScan implements wasmhost.Imports.
func (m *recordedHost) StateScan(_ wasmhost.Access, _, _ uint32, _, dst []byte) (entries, size uint32, err error) {
	result := max(m.next(dst), 0)
	return uint32(result >> 32), uint32(result), nil
}

// StatePut implements wasmhost.Imports.
func (m *recordedHost) StatePut(wasmhost.Access, uint32, uint32, []byte, []byte) error { return nil }

// StateDelete implements wasmhost.Imports.
func (m *recordedHost) StateDelete(wasmhost.Access, uint32, uint32, []byte) error { return nil }

// StateAppend implements wasmhost.Imports.
func (m *recordedHost) StateAppend(wasmhost.Access, uint32, uint32, []byte) error { return nil }

// StateClear implements wasmhost.Imports.
func (m *recordedHost) StateClear(wasmhost.Access, uint32, uint32) error { return nil }
