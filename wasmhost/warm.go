package wasmhost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/wasmhost/rewrite"
)

// Warm calls an export once and returns a module whose initial memory is the result, so instances
// skip that initialization. The export takes no arguments, and returns 0 or the address of an error
// message.
func Warm(ctx context.Context, wasm []byte, name string) ([]byte, error) {
	h, err := NewHost(ctx, Options{})
	if err != nil {
		return nil, err
	}
	defer h.Close(ctx)
	m, err := h.Compile(ctx, wasm)
	if err != nil {
		return nil, err
	}
	in, err := m.Instantiate(ctx, InstanceOptions{})
	if err != nil {
		return nil, err
	}
	defer in.Close(ctx)
	f := in.export(name)
	if f.Function == nil {
		return nil, fmt.Errorf("cannot warm up the module: it has no export %s", name)
	}
	in.begin(ctx, CallOptions{Deadline: time.Now().Add(time.Minute), Entropy: make(Entropy, EntropyBytes)}, time.Minute)
	if err := in.invoke(name, f); err != nil {
		return nil, fmt.Errorf("cannot warm up the module: %w", err)
	}
	if at := uint32(in.stack[0]); at != 0 {
		text, _ := in.mem.Read(at, min(1024, in.mem.Size()-at))
		for i, c := range text {
			if c == 0 {
				text = text[:i]
				break
			}
		}
		return nil, fmt.Errorf("cannot warm up the module: %s", text)
	}
	if err := in.sameGlobals(ctx, m); err != nil {
		return nil, err
	}
	return rewrite.Preset(wasm, in.memory.buf[:in.memory.size], exportInitialize, name)
}

// sameGlobals returns an error unless the module's globals have their initial values, because only memory is preserved.
func (in *Instance) sameGlobals(ctx context.Context, m *Module) error {
	fresh, err := m.instance(InstanceOptions{})
	if err != nil {
		return err
	}
	defer fresh.Close(ctx)
	if err := fresh.start(ctx, m, time.Time{}); err != nil {
		return err
	}
	for _, g := range m.report.Globals {
		if in.mod.ExportedGlobal(g.Name).Get() != fresh.mod.ExportedGlobal(g.Name).Get() {
			return errors.New("cannot warm up the module: a global variable was modified, and a memory image cannot capture that change")
		}
	}
	return nil
}
