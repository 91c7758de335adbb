package weir

import (
	"encoding/json"
	"errors"
)

// Type defines the type name and the encoding of a Go type in messages.
type Type[T any] struct {
	name      string
	marshal   func(dst []byte, value *T) ([]byte, error)
	unmarshal func(src []byte, value *T) error
}

// Name returns the type name, which receivers use to distinguish messages.
func (t *Type[T]) Name() string { return t.name }

// Append appends the encoded value. It is intended for tests.
func (t *Type[T]) Append(dst []byte, value *T) ([]byte, error) { return t.marshal(dst, value) }

// Read decodes a value, which may alias src. It is intended for tests.
func (t *Type[T]) Read(src []byte, value *T) error { return t.unmarshal(src, value) }

// write fills the context's scratch. An empty value is one all the same: nil would be a message without a value.
func (t *Type[T]) write(ctx *Context, value *T) (err error) {
	if ctx.scratch == nil {
		ctx.scratch = []byte{}
	}
	ctx.scratch, err = t.marshal(ctx.scratch[:0], value)
	return err
}

func (t *Type[T]) decode(src []byte) (value T, err error) {
	if err := t.unmarshal(src, &value); err != nil {
		return value, errors.New("read a message of type " + t.name + ": " + err.Error())
	}
	return value, nil
}

// NewType returns a type with a custom encoding. marshal appends to dst. The result of unmarshal may
// alias src, which is valid until the handler returns.
func NewType[T any](name string, marshal func(dst []byte, value *T) ([]byte, error), unmarshal func(src []byte, value *T) error) *Type[T] {
	return &Type[T]{name, marshal, unmarshal}
}

// AsJSON returns a type that is encoded as JSON. Its default name is io.weir/json, which JSON
// records from topics and from the CLI also have.
func AsJSON[T any](name ...string) *Type[T] {
	n := "io.weir/json"
	if len(name) > 0 {
		n = name[0]
	}
	return NewType(n,
		func(dst []byte, value *T) ([]byte, error) {
			b, err := json.Marshal(value)
			return append(dst, b...), err
		},
		func(src []byte, value *T) error { return json.Unmarshal(src, value) })
}

// AsText is the type of plain strings. AsBytes is the type of raw bytes.
var (
	AsText  = AsNamedText("io.weir/text")
	AsBytes = AsNamedBytes("io.weir/bytes")
)

// AsNamedText returns a string type with a custom type name.
func AsNamedText(name string) *Type[string] {
	return NewType(name,
		func(dst []byte, value *string) ([]byte, error) { return append(dst, *value...), nil },
		func(src []byte, value *string) error { *value = string(src); return nil })
}

// AsNamedBytes returns a bytes type with a custom type name. A decoded value is valid until the
// handler returns.
func AsNamedBytes(name string) *Type[[]byte] {
	return NewType(name,
		func(dst []byte, value *[]byte) ([]byte, error) { return append(dst, *value...), nil },
		func(src []byte, value *[]byte) error { *value = src; return nil })
}
