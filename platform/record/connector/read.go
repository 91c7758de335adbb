package connector

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/bytesize"
	"github.com/weirstream/weir/platform/base/duration"
)

// Read parses a configuration, which is a JSON object. It reports every error as a *FieldError.
func (s Spec) Read(options json.RawMessage) (Values, error) {
	v := Values{texts: map[string]string{}, numbers: map[string]int64{}}
	given := map[string]json.RawMessage{}
	if len(bytes.TrimSpace(options)) > 0 {
		if err := json.Unmarshal(options, &given); err != nil {
			return v, fmt.Errorf("%s: options must be an object: %w", s.Kind, err)
		}
	}
	given, errs := settle(s, given, func(raw json.RawMessage) (inner map[string]json.RawMessage) {
		_ = json.Unmarshal(raw, &inner) // a value that is not an object has no members
		return inner
	})
	var missing []Field
	for _, f := range s.Fields {
		if strings.Contains(f.Name, AnyName) {
			continue // the options that match this pattern are read below
		}
		raw, ok := given[f.Name]
		delete(given, f.Name)
		if !ok || string(raw) == "null" {
			if f.Required {
				missing = append(missing, f)
				continue
			}
			if f.Default == "" {
				continue
			}
			raw = quoteDefault(f)
		} else {
			v.given = append(v.given, f.Name)
		}
		if why := v.set(f.Name, &f, raw); why != "" {
			errs = append(errs, s.fault(f.Name, why))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		f, _ := s.Field(name)
		if f == nil {
			near := s.near(name)
			errs = append(errs, s.fault(name, s.unknown(name, near)))
			missing = slices.DeleteFunc(missing, func(f Field) bool { return slices.Contains(f.Names(), near) }) // it is present, but misspelled
			continue
		}
		v.given = append(v.given, name)
		if why := v.set(name, f, given[name]); why != "" {
			errs = append(errs, s.fault(name, why))
		}
	}
	for _, f := range missing {
		errs = append(errs, s.fault(f.Name, "this option is required. "+f.Doc))
	}
	slices.Sort(v.given)
	return v, errors.Join(errs...)
}

func (s Spec) fault(field, why string) error {
	return &FieldError{Kind: s.Kind, Field: field, Reason: why}
}

// clientPrefix starts the names under which Flink passes options to a client library, such as Kafka's.
const clientPrefix = "properties."

// near returns the option that was probably meant, or an empty string if none is similar.
func (s Spec) near(name string) string {
	if s.Has(clientPrefix + name) {
		return clientPrefix + name
	}
	names := s.names()
	for i := range s.Fields {
		if strings.HasPrefix(name, clientPrefix) {
			names = append(names, s.Fields[i].Also...)
		}
		// fields.price.mni is similar to fields.price.min
		before, after, pattern := strings.Cut(s.Fields[i].Name, AnyName)
		if rest, ok := strings.CutPrefix(name, before); pattern && before != "" && ok {
			if at := strings.LastIndex(rest, "."); at > 0 && after != "" {
				names = append(names, before+rest[:at]+after)
			}
		}
	}
	return Nearest(name, names)
}

// unknown returns the error message for an unknown option, with a suggestion.
func (s Spec) unknown(name, near string) string {
	if near != "" {
		return fmt.Sprintf("unknown option; did you mean %q?", near)
	}
	property := clientPrefix + strings.TrimPrefix(name, clientPrefix)
	if group := property[:strings.LastIndex(property, ".")+1]; group != clientPrefix { // such as properties.ssl.truststore.
		for _, f := range s.Fields {
			if i := slices.IndexFunc(f.Also, func(alias string) bool { return strings.HasPrefix(alias, group) }); i >= 0 {
				return fmt.Sprintf("unknown option; a related option is %q. %s", f.Also[i], f.Doc)
			}
		}
	}
	return "unknown option; valid options are " + strings.Join(s.names(), ", ")
}

// Settle replaces option aliases with their canonical names and flattens nested options: {fields:
// {a: {min: 1}}} becomes {fields.a.min: 1}. Unknown options are unchanged.
func (s Spec) Settle(options map[string]any) map[string]any {
	settled, errs := settle(s, options, func(v any) map[string]any {
		inner, _ := v.(map[string]any)
		return inner
	})
	if len(errs) > 0 {
		return options // Read reports the same errors
	}
	return settled
}

// settle implements Settle for any value type. Setting an option under two of its names is an error.
func settle[V any](s Spec, given map[string]V, members func(V) map[string]V) (map[string]V, []error) {
	out := make(map[string]V, len(given))
	var errs []error
	var visit func(string, V)
	visit = func(option string, v V) {
		f, name := s.Field(option)
		if f == nil && s.within(option+".") {
			if inner := members(v); inner != nil {
				for _, member := range slices.Sorted(maps.Keys(inner)) {
					visit(option+"."+member, inner[member])
				}
				return
			}
		}
		if _, twice := out[name]; twice {
			errs = append(errs, s.fault(option, fmt.Sprintf("this is an alias of %q, which is also set; remove one of them", name)))
			return
		}
		out[name] = v
	}
	for _, option := range slices.Sorted(maps.Keys(given)) {
		visit(option, given[option])
	}
	return out, errs
}

// within reports whether any option name starts with prefix.
func (s Spec) within(prefix string) bool {
	for i := range s.Fields {
		for _, name := range s.Fields[i].Names() {
			before, _, pattern := strings.Cut(name, AnyName)
			if strings.HasPrefix(before, prefix) || pattern && strings.HasPrefix(prefix, before) {
				return true
			}
		}
	}
	return false
}

func quoteDefault(f Field) json.RawMessage {
	switch f.Type {
	case Text, Duration, Size, Value, Secret:
		return json.RawMessage(strconv.Quote(f.Default)) // defaults are plain words, which Go and JSON quote identically
	}
	return json.RawMessage(f.Default)
}

// set stores one value. If the value is invalid, it returns the reason.
func (v Values) set(name string, f *Field, raw json.RawMessage) (why string) {
	var text string
	isText := json.Unmarshal(raw, &text) == nil && raw[0] == '"'
	switch f.Type {
	case Text, Secret:
		if !isText {
			return fmt.Sprintf("expected a string, got %s", raw)
		}
		if names := choiceNames(f.Choices); f.Choices != nil && !slices.Contains(names, text) {
			why = fmt.Sprintf("%q is not one of %s", text, strings.Join(names, ", "))
			if near := Nearest(text, names); near != "" {
				why += fmt.Sprintf(": did you mean %q?", near)
			}
			return why
		}
		v.texts[name] = text
	case Value:
		switch {
		case isText:
			v.texts[name] = text
		case raw[0] == '{' || raw[0] == '[' || string(raw) == "null":
			return fmt.Sprintf("expected a scalar value, got %.40s", raw)
		default:
			v.texts[name] = string(raw)
		}
	case Flag:
		var flag bool
		if json.Unmarshal(raw, &flag) != nil {
			return fmt.Sprintf("expected true or false, got %s", raw)
		}
		v.numbers[name] = 0
		if flag {
			v.numbers[name] = 1
		}
	case Number:
		n, ok := whole(raw)
		if !ok {
			return fmt.Sprintf("expected a non-negative integer, got %s", raw)
		}
		v.numbers[name] = n
	case Size:
		n, ok := whole(raw)
		if isText {
			n, ok = bytesize.Parse(text)
		}
		if !ok {
			return fmt.Sprintf("invalid size %s: expected a value such as \"64KiB\" or \"8MiB\"", raw)
		}
		v.numbers[name] = n
	case Duration:
		if !isText {
			return fmt.Sprintf("invalid duration %s: expected a value such as \"10s\" or \"5m\"", raw)
		}
		d, err := duration.Parse(text)
		if err != nil || d < 0 {
			return fmt.Sprintf("invalid duration %q: expected a value such as \"10s\" or \"5m\"", text)
		}
		v.numbers[name] = int64(d)
	}
	return ""
}

func whole(raw json.RawMessage) (int64, bool) {
	var n float64
	if raw[0] == 'n' || json.Unmarshal(raw, &n) != nil || n < 0 || n != math.Trunc(n) || n > 1<<53 {
		return 0, false
	}
	return int64(n), true
}
