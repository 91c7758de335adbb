package protobuf

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// Limits of a Struct, Value or ListValue, which is converted as a tree in memory.
const (
	maxJSONBytes = 4 << 20
	maxJSONDepth = 100
	// maxJSONMessages is the same depth in nested messages: a Value, a Struct and a map entry per level.
	maxJSONMessages = 3 * (maxJSONDepth + 1)
)

var errJSONTooLarge = fmt.Errorf("the value exceeds the limit of %d MiB", maxJSONBytes>>20)

// jsonConversion maps the messages of a type to JSON text with sorted keys.
func jsonConversion(of proto.Message) *conversion {
	t := jsonType{of}
	return &conversion{column: schema.Of(schema.Utf8), decode: t.decode, encode: t.encode}
}

type jsonType struct{ of proto.Message }

func (t jsonType) decode(n *node, message []byte) error {
	if len(message) > maxJSONBytes {
		return errJSONTooLarge
	}
	m := t.of.ProtoReflect().New().Interface()
	if err := (proto.UnmarshalOptions{RecursionLimit: maxJSONMessages}).Unmarshal(message, m); err != nil {
		return fmt.Errorf("invalid %s: %w", proto.MessageName(m), err)
	}
	text, err := protojson.Marshal(m)
	if err != nil {
		return fmt.Errorf("cannot convert the value to JSON: %w", err)
	}
	var compact bytes.Buffer // the library's white space varies between builds
	err = json.Compact(&compact, text)
	n.col.AppendBytes(compact.Bytes())
	return err
}

func (t jsonType) encode(dst []byte, c *frame.Column, row int) ([]byte, error) {
	text, m := c.BytesAt(row), t.of.ProtoReflect().New().Interface()
	if len(text) > maxJSONBytes {
		return dst, errJSONTooLarge
	}
	if err := (protojson.UnmarshalOptions{RecursionLimit: maxJSONDepth}).Unmarshal(text, m); err != nil {
		return dst, fmt.Errorf("invalid JSON for %s: %w", proto.MessageName(m), err)
	}
	if number := roundedInteger(text); number != "" {
		return dst, fmt.Errorf("%s would round the integer %.40s to a double; write it as a JSON string", proto.MessageName(m), number)
	}
	if proto.Size(m) > maxJSONBytes {
		return dst, errJSONTooLarge
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, m)
}

// roundedInteger returns the first integer in valid JSON that a double would change, or an empty string.
func roundedInteger(text []byte) string {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for token, err := d.Token(); err == nil; token, err = d.Token() {
		if number, ok := token.(json.Number); ok && !strings.ContainsAny(string(number), ".eE") {
			f, _ := number.Float64() // an overflow differs from the text too
			if s := string(number); s != strconv.FormatFloat(f, 'f', -1, 64) && s != strconv.FormatFloat(f, 'f', 0, 64) {
				return s
			}
		}
	}
	return ""
}
