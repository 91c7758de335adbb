// Package weir is the Go SDK for Weir's stream functions. Declare a function and its inputs,
// outputs, state and timers in package variables, and write its handlers as ordinary Go. The program
// has an empty main and is built as a WebAssembly module:
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o x.wasm .
//
// A stateless function is one line:
//
//	var _ = weir.Map("with_tax", func(o *Order) (Order, error) { o.Price *= 1.2; return *o, nil })
//
// A keyed function declares its state and a handler for each input:
//
//	var (
//		counter = weir.Keyed("counter", "user")
//		clicks  = weir.In[Click](counter, "clicks")
//		counts  = weir.Out[Count](counter)
//		seen    = weir.ValueOf[int64](counter, "seen")
//	)
//
//	func init() {
//		clicks.On(func(ctx *weir.Context, c *Click) error {
//			n := seen.Edit(ctx)
//			*n++
//			counts.Emit(ctx, Count{c.User, *n})
//			return nil
//		})
//	}
//
// Rows, and all strings and byte slices in rows and in state, are valid only during the current
// call. The host can replace the instance between any two calls, so store everything that must
// survive in state. If a handler returns an error, only that row fails, and the handler's effects
// for the row are undone.
//
// The package depends only on the ABI, which abi/README.md specifies.
package weir

import (
	"errors"
	"time"

	"github.com/weirstream/weir/sdk/go/internal/abi"
	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// Function is one declared function of the module.
type Function struct {
	fn       *guest.Function
	ctx      *Context
	stateful *stateful // nil: rows come by inputs, not messages to an address
}

// FunctionOption configures a function.
type FunctionOption interface{ apply(*guest.Function) }

type functionOption func(*guest.Function)

func (o functionOption) apply(f *guest.Function) { o(f) }

// Doc describes the function in listings.
func Doc(text string) FunctionOption {
	return functionOption(func(f *guest.Function) { f.Doc = text })
}

// Positions enables Context.Position, which returns the position of each row in its topic.
func Positions() FunctionOption {
	return functionOption(func(f *guest.Function) { f.Require("positions") })
}

// Process declares a function without a key. It has inputs and outputs, but no state or timers.
func Process(name string, opts ...FunctionOption) *Function { return declare(name, nil, opts) }

// Keyed declares a function whose rows are partitioned by key columns. An input can override the
// columns with By.
func Keyed(name string, key ...string) *Function {
	f := declare(name, key, nil)
	if len(key) == 0 {
		f.fn.Fail(errors.New("weir.Keyed requires key columns: name them, or use weir.Process"))
	}
	return f
}

// With applies options to a function. Use it with Keyed, whose variadic arguments are columns.
func (f *Function) With(opts ...FunctionOption) *Function {
	for _, o := range opts {
		o.apply(f.fn)
	}
	return f
}

func declare(name string, key []string, opts []FunctionOption) *Function {
	f := &Function{fn: &guest.Function{Name: name, Key: key}, ctx: &Context{}}
	f.fn.Call = &f.ctx.call
	f.ctx.call.Fn = f.fn
	f.With(opts...)
	guest.Default.Functions = append(guest.Default.Functions, f.fn)
	return f
}

// Name returns the function's name.
func (f *Function) Name() string { return f.fn.Name }

// check stops a handle from being used with the context of another function.
func check(ctx *Context, fn *guest.Function) {
	if ctx.call.Fn != fn {
		wrongContext(ctx, fn)
	}
}

//go:noinline
func wrongContext(ctx *Context, fn *guest.Function) {
	if ctx.call.Fn.Whole == fn {
		panic("weir: a row of a broadcast input of function " + fn.Name + " has no key: its handler can write broadcast state, but cannot use keyed state, timers or outputs")
	}
	panic("weir: a state, timer or output declared for function " + fn.Name + " was used in function " + ctx.call.Fn.Name)
}

// checkWhole is check for what rows of broadcast inputs may use too.
func checkWhole(ctx *Context, fn *guest.Function) {
	if ctx.call.Fn != fn && ctx.call.Fn.Whole != fn {
		wrongContext(ctx, fn)
	}
}

func micros(t time.Time) int64 {
	if t.IsZero() {
		return abi.NoTime
	}
	return t.UnixMicro()
}

func timeOf(us int64) time.Time {
	if us == abi.NoTime {
		return time.Time{}
	}
	return time.UnixMicro(us).UTC()
}
