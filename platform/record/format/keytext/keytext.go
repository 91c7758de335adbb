// Package keytext parses the text form of a state or view key.
package keytext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/sqlvalue"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxBytes is the maximum length of a key's text.
const MaxBytes = 64 << 10

// Parse returns the canonical bytes of a key. The text is the value of a single column, a JSON array with one value per
// column, or the values separated by commas.
func Parse(s *schema.Schema, text string) ([]byte, error) {
	encoded, err := keyBytes(s, text, key.Last)
	if err != nil {
		return nil, problem.Hint(fmt.Errorf("key %s: %w: %w", Quote(text), err, catalog.ErrInvalid), "the key columns are %s; specify a composite key as a JSON array "+
			"or as comma-separated values (use a JSON array if the first value starts with [)", s)
	}
	return encoded, nil
}

// Prefix returns the bytes that start exactly the keys whose leading columns have the given values. The text is a JSON array,
// or the value of the first column. If it covers all columns, the result is a complete key, to be compared for equality.
func Prefix(s *schema.Schema, text string) (encoded []byte, complete bool, err error) {
	count := 1
	var values []json.RawMessage
	if len(text) <= MaxBytes && json.Unmarshal([]byte(text), &values) == nil {
		count = max(len(values), 1)
	}
	if count >= s.Len() {
		encoded, err = Parse(s, text)
		return encoded, true, err
	}
	names := make([]string, count)
	for i := range names {
		names[i] = s.Fields[i].Name
	}
	leading, err := s.Project(names...)
	if err != nil {
		return nil, false, err
	}
	if encoded, err = keyBytes(leading, text, key.Inner); err != nil {
		return nil, false, problem.Hint(fmt.Errorf("prefix %s: %w: %w", Quote(text), err, catalog.ErrInvalid), "the key columns are %s; specify the values of the leading ones as a JSON array", s)
	}
	return encoded, false, nil
}

// maxShownKey is how much of a wrong key an error repeats.
const maxShownKey = 80

// Quote formats a key for an error message, shortening it if necessary.
func Quote(text string) string {
	switch {
	case len(text) > maxShownKey:
		return fmt.Sprintf("%q…", strings.ToValidUTF8(text[:maxShownKey], ""))
	case strings.HasPrefix(text, "[") && json.Valid([]byte(text)):
		return text // a list has quotes of its own
	}
	return fmt.Sprintf("%q", text)
}

// keyBytes encodes the values of the columns of s. last is the place of the last column in the whole key.
func keyBytes(s *schema.Schema, text string, last key.Place) ([]byte, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("the key is %d bytes long, but the limit is %d", len(text), MaxBytes)
	}
	values, err := keyValues(s, text)
	if err != nil {
		return nil, err
	}
	// The values become one record, read as sources read theirs.
	record := []byte{'{'}
	for i := range s.Fields {
		if i > 0 {
			record = append(record, ',')
		}
		record = append(append(jsonformat.AppendString(record, []byte(s.Fields[i].Name)), ':'), values[i]...)
	}
	record = append(record, '}')
	decoder, err := jsonformat.NewDecoder(s, format.Options{})
	if err != nil {
		return nil, err
	}
	b := batch.NewBuilder(s)
	if err := decoder.Decode(b, &format.Record{Value: record}); err != nil {
		var refused *format.Error
		if errors.As(err, &refused) && refused.Column != "" {
			for i := range s.Fields { // its reason may not say the type
				if f := &s.Fields[i]; f.Name == refused.Column {
					return nil, fmt.Errorf("column %s:%s: %s", schema.QuoteName(f.Name), f.Type, refused.Reason)
				}
			}
		}
		return nil, err
	}
	for i, f := range s.Fields {
		if f.Type.Kind != schema.Decimal || b.Rows.Columns()[i].Null(0) {
			continue
		}
		// The decoder rounds decimals, which would select the row of another key.
		if _, p := sqlvalue.ParseDecimal(bytes.Trim(values[i], `" `), f.Type.Precision, f.Type.Scale); p != "" {
			return nil, fmt.Errorf("column %s:%s: the value %s", schema.QuoteName(f.Name), f.Type, p)
		}
	}
	var encoded []byte
	for i := range s.Fields {
		place := key.Inner
		if i == s.Len()-1 {
			place = last
		}
		encoded = key.AppendColumn(encoded, &b.Rows.Columns()[i], 0, place)
	}
	if len(encoded) > key.MaxWideBytes {
		return nil, fmt.Errorf("the encoded key is %d bytes long, but the limit is %d", len(encoded), key.MaxWideBytes)
	}
	return encoded, nil
}

// keyValues gives each column's value as JSON.
func keyValues(s *schema.Schema, text string) ([]json.RawMessage, error) {
	var values []json.RawMessage
	if strings.HasPrefix(strings.TrimSpace(text), "[") {
		if err := json.Unmarshal([]byte(text), &values); err != nil {
			return nil, errors.New("the key starts with [ but is not a valid JSON array")
		}
		if len(values) != s.Len() {
			return nil, fmt.Errorf("got %d values, expected %d: %s", len(values), s.Len(), s)
		}
		return values, nil
	}
	parts := []string{text}
	if s.Len() > 1 {
		if parts = strings.Split(text, ","); len(parts) != s.Len() {
			return nil, fmt.Errorf("got %d values, expected %d: %s", len(parts), s.Len(), s)
		}
	}
	for i, part := range parts {
		value, err := keyValue(&s.Fields[i], part)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, nil
}

// keyValue makes JSON of a bare value, which stands without quotes.
func keyValue(f *schema.Field, text string) (json.RawMessage, error) {
	switch f.Type.Kind {
	case schema.Utf8, schema.Binary, schema.Date32, schema.Timestamp, schema.DateTime, schema.Time:
		return jsonformat.AppendString(nil, []byte(text)), nil
	}
	if trimmed := strings.TrimSpace(text); json.Valid([]byte(trimmed)) {
		return json.RawMessage(trimmed), nil
	}
	return nil, fmt.Errorf("column %s: expected %s, got %s", f.Name, f.Type, Quote(text))
}
