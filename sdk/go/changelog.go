package weir

import (
	"github.com/weirstream/weir/sdk/go/internal/abi"
	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// RowKind is the kind of a changelog row.
type RowKind uint8

// The row kinds. An update consists of two rows: the old value, then the new value.
const (
	Insert       RowKind = abi.RowInsert
	UpdateBefore RowKind = abi.RowUpdateBefore
	UpdateAfter  RowKind = abi.RowUpdateAfter
	Delete       RowKind = abi.RowDelete
)

// String returns the short form: +I, -U, +U or -D.
func (k RowKind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "unknown kind"
}

var kindNames = [...]string{"+I", "-U", "+U", "-D"}

// Retracts reports whether the row retracts an earlier row.
func (k RowKind) Retracts() bool { return k == UpdateBefore || k == Delete }

const changelog = "changelog"

// Changelog lets a function read retractions with Context.Kind and emit them with Output.EmitKind.
// Without it, the function accepts only append-only input.
func Changelog() FunctionOption {
	return functionOption(func(f *guest.Function) { f.Require(changelog) })
}

// Kind returns the kind of the current row. It is Insert in a timer handler, and in a function
// without the Changelog option.
func (ctx *Context) Kind() RowKind { return RowKind(ctx.call.Kind()) }
