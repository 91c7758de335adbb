package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
)

// Limits of JSON that is parsed into a tree. The validator calculates with exact fractions, so numbers are limited too.
const (
	maxTreeBytes      = 16 << 20
	maxDepth          = 128
	maxNumberBytes    = 1024
	maxExponentDigits = 3
)

func parseTree(text []byte) (any, error) {
	switch {
	case len(text) > maxTreeBytes:
		return nil, fmt.Errorf("the JSON is %d bytes long, but the limit is %d", len(text), maxTreeBytes)
	case !utf8.Valid(text):
		return nil, errors.New("the JSON is not valid UTF-8")
	}
	v, err := validator.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	return v, checkLimits(v, 0)
}

func checkLimits(v any, depth int) (err error) {
	if depth > maxDepth {
		return fmt.Errorf("the JSON is nested more than %d levels deep", maxDepth)
	}
	switch v := v.(type) {
	case json.Number:
		if e := strings.IndexAny(string(v), "eE"); len(v) > maxNumberBytes || e >= 0 && len(strings.TrimLeft(string(v[e+1:]), "+-0")) > maxExponentDigits {
			return fmt.Errorf("the number %.40s is out of range", v)
		}
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			err = checkLimits(v[i], depth+1)
		}
	case map[string]any:
		for _, member := range v {
			if err = checkLimits(member, depth+1); err != nil {
				break
			}
		}
	}
	return err
}

// treeText returns compact JSON with sorted keys.
func treeText(v any) ([]byte, error) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSpace(text.Bytes()), err
}

// memberOrder stores the member names of parsed objects in their written order, which becomes the order of columns. Its
// keys are the identities of the objects' maps.
type memberOrder map[any][]string

func identity(object map[string]any) any { return reflect.ValueOf(object).UnsafePointer() }

func (o memberOrder) parse(text string) (any, error) {
	v, err := parseTree([]byte(text))
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	o.record(d, v)
	return v, nil
}

// record consumes the tokens of v, which are valid.
func (o memberOrder) record(d *json.Decoder, v any) {
	switch token, _ := d.Token(); token {
	case json.Delim('{'):
		object, _ := v.(map[string]any)
		var names []string
		for d.More() {
			key, _ := d.Token()
			name, _ := key.(string)
			names = append(names, name)
			o.record(d, object[name])
		}
		if object != nil { // a later member with the same name can replace a value
			o[identity(object)] = names
		}
	case json.Delim('['):
		for items, _ := v.([]any); d.More(); {
			var item any
			if len(items) > 0 {
				item, items = items[0], items[1:]
			}
			o.record(d, item)
		}
	default:
		return
	}
	_, _ = d.Token() // the closing delimiter
}
