package weir

import (
	"errors"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// Asset is a file that was pushed with the module, such as a script, a model or a lookup table.
type Asset[T any] struct {
	fn *guest.Function
	at int
}

// AssetOf declares that a function requires a named asset (weir module push FILE.wasm --asset
// NAME=FILE). The asset is decoded once, when the function is opened, and decode may retain the
// bytes. The function fails to open if the asset is missing or decode returns an error.
func AssetOf[T any](f *Function, name string, decode func([]byte) (T, error)) *Asset[T] {
	if name == "" || decode == nil {
		f.fn.Fail(errors.New("an asset requires a name and a decoder"))
	}
	for _, a := range f.fn.Assets {
		if a.Name == name {
			f.fn.Fail(errors.New("duplicate asset name " + name))
		}
	}
	f.fn.Assets = append(f.fn.Assets, guest.Asset{Name: name, Decode: func(b []byte) (any, error) { return decode(b) }})
	return &Asset[T]{fn: f.fn, at: len(f.fn.Assets) - 1}
}

// Get returns the decoded asset. Do not modify it.
func (a *Asset[T]) Get(ctx *Context) T {
	checkWhole(ctx, a.fn)
	v, _ := ctx.call.Assets[a.at].(T) // a nil interface value is T's own zero
	return v
}

// Bytes is a decoder for AssetOf that returns the file's contents unchanged.
func Bytes(b []byte) ([]byte, error) { return b, nil }
