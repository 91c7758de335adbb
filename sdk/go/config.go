package weir

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/weirstream/weir/sdk/go/internal/guest"
)

// Config is a function's configuration, from the operator's `config` in the pipeline file.
type Config[T any] struct{ fn *guest.Function }

// ConfigOf declares that a function is configured by a JSON object, which is decoded into a copy of
// defaults when the function is opened. Unknown fields are an error. If T has a method Validate()
// error, it is called.
func ConfigOf[T any](f *Function, defaults T) *Config[T] {
	if f.fn.Configure != nil {
		f.fn.Fail(errors.New("the configuration is declared twice"))
	}
	f.fn.Configure = func(text []byte) (any, error) {
		value := defaults
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields()
		if err := d.Decode(&value); err != nil {
			return nil, err
		}
		if v, ok := any(&value).(interface{ Validate() error }); ok {
			if err := v.Validate(); err != nil {
				return nil, err
			}
		}
		return &value, nil
	}
	return &Config[T]{fn: f.fn}
}

// Get returns the configuration. Do not modify it.
func (c *Config[T]) Get(ctx *Context) *T {
	checkWhole(ctx, c.fn)
	return ctx.call.Config.(*T)
}
