package sqlvalue

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// Value is one value. Its type, which is stored separately, determines which field contains it. Stored plans contain
// its JSON.
type Value struct {
	Null bool       `json:"null,omitempty"`
	Int  int64      `json:"int,omitempty"` // integers, booleans, dates, times and intervals
	Real float64    `json:"real,omitempty"`
	Text string     `json:"text,omitempty"`
	Wide int128.Int `json:"wide,omitzero"` // decimals, unscaled
	// Parts are the elements of an array, the fields of a row, or the alternating keys and values of a map.
	Parts []Value `json:"parts,omitempty"`
}

// MarshalJSON implements json.Marshaler. Bytes that are not valid UTF-8 are stored separately, in
// base64.
func (v Value) MarshalJSON() ([]byte, error) {
	type plain Value
	if utf8.ValidString(v.Text) {
		return json.Marshal(plain(v))
	}
	return json.Marshal(struct {
		plain
		Text  string `json:"text,omitempty"`
		Bytes []byte `json:"bytes"`
	}{plain: plain(v), Bytes: []byte(v.Text)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (v *Value) UnmarshalJSON(b []byte) error {
	type plain Value
	in := struct {
		*plain
		Bytes []byte `json:"bytes"`
	}{plain: (*plain)(v)}
	err := json.Unmarshal(b, &in)
	if in.Bytes != nil {
		v.Text = string(in.Bytes)
	}
	return err
}

// Clone returns a copy that shares no memory with v.
func (v Value) Clone() Value {
	v.Text = strings.Clone(v.Text)
	v.Parts = slices.Clone(v.Parts)
	for i := range v.Parts {
		v.Parts[i] = v.Parts[i].Clone()
	}
	return v
}

// countType is the type of the number of times that a multiset contains an element.
var countType = sqltype.Of(sqltype.Int)

// PartType returns the type of Parts[i] of a nested value. The result must not be modified.
func PartType(t *sqltype.Type, i int) *sqltype.Type {
	switch {
	case t.Kind == sqltype.Row:
		return &t.Fields[i].Type
	case t.Kind == sqltype.Map && i%2 == 0:
		return t.Key
	case t.Kind == sqltype.Multiset && i%2 == 1:
		return &countType
	}
	return t.Elem
}
