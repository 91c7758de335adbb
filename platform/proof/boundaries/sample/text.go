package sample

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Text returns the conventional text of a scalar that is not NULL. Bytes are in Base64.
func Text(t model.Type, v model.Value) string {
	if s, ok := v.(string); ok {
		return s
	}
	return strings.Trim(model.JSON(t, v), `"`)
}

// Parse reverses Text. It also accepts JSON for nested values, and the forms in which databases print booleans and times
// in UTC. If the text is invalid, the result is an error, which equals no expected value.
func Parse(t model.Type, text string) model.Value {
	switch {
	case IsText(t):
		return text
	case t.Is(model.Boolean):
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case !IsNested(t):
		text = strconv.Quote(strings.TrimSuffix(text, "+00"))
	}
	row, err := model.ParseJSON([]model.Type{t}, []byte("["+text+"]"))
	if err != nil {
		return err
	}
	return row[0]
}

// PostgresText returns a scalar or an array of scalars in PostgreSQL's text format.
func PostgresText(t model.Type, v model.Value) string {
	switch v := v.(type) {
	case model.Binary:
		return fmt.Sprintf(`\x%x`, string(v))
	case model.Row:
		items := make([]string, len(v))
		for i, item := range v {
			if items[i] = "NULL"; item != nil {
				items[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(PostgresText(t.Fields[0], item)) + `"`
			}
		}
		return "{" + strings.Join(items, ",") + "}"
	}
	return Text(t, v)
}

// ParsePostgres parses the text of a scalar, or the result of to_json(array::text[]).
func ParsePostgres(t model.Type, text string) model.Value {
	switch t.Kind {
	case model.Bytes:
		b, err := hex.DecodeString(strings.TrimPrefix(text, `\x`))
		if err != nil {
			return err
		}
		return model.Binary(b)
	case model.Array:
		var items []*string
		if err := json.Unmarshal([]byte(text), &items); err != nil {
			return err
		}
		row := make(model.Row, len(items))
		for i, item := range items {
			if item != nil {
				row[i] = ParsePostgres(t.Fields[0], *item)
			}
		}
		return row
	}
	return Parse(t, text)
}

var postgresTypes = map[model.Kind]string{
	model.TinyInt: "smallint", model.Float: "real", model.Double: "float8", model.String: "text", model.Variant: "text", model.Bytes: "bytea",
}

// PostgresType returns the PostgreSQL type that corresponds to a scalar type or an array of scalars.
func PostgresType(t model.Type) string {
	switch {
	case postgresTypes[t.Kind] != "":
		return postgresTypes[t.Kind]
	case t.Is(model.Array):
		return PostgresType(t.Fields[0]) + "[]"
	}
	return strings.Replace(t.String(), "_LTZ", "TZ", 1)
}
