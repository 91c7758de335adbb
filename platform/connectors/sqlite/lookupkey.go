package sqlite

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// lookupKey matches one key column. A scan reads many stored values as the same value: 1.5, '1.50', '15e-1'. Decoding the
// column for every key would bypass its index, so the condition lists candidates and decodes only their rows. The usual
// spellings are parameters. Where there can be others, a temporary table maps canonical texts to the column's values.
type lookupKey struct {
	*codec
	first, params int // the number of its first parameter, and how many it has
	condition     string
	refresh       string // the statements that fill the temporary table, if there is one
}

// The parameters of a key, relative to the first.
const (
	asBlob = iota
	asText
	asWritten
	asInteger
	asFloat
	asTime // followed by timeLayouts
)

func newLookupKey(c *conn, t *table, name string, f *schema.Field, first int) (*lookupKey, error) {
	k, kind := &lookupKey{codec: newCodec(f), first: first, params: asTime}, f.Type.Kind
	if isTimed(kind) {
		k.params += 1 + len(timeLayouts)
	}
	params := make([]string, k.params)
	for i := range params {
		params[i] = "?" + strconv.Itoa(first+i)
	}
	id := "weir_key_" + strconv.Itoa(first) // names the function and the temporary table
	candidates := strings.Join(params, ", ")
	if complete := kind == schema.Utf8 || kind == schema.Binary || kind.Integer() && t.affinity(name).numeric(); !complete {
		if err := c.Exec("CREATE TEMP TABLE " + id + " (canonical, spelling, PRIMARY KEY (canonical, spelling)) WITHOUT ROWID"); err != nil {
			return nil, err
		}
		k.refresh = fmt.Sprintf("DELETE FROM temp.%[1]s; INSERT OR IGNORE INTO temp.%[1]s SELECT %[1]s(%[2]s), %[2]s FROM %[3]s;", id, quote(name), quote(t.name))
		candidates = fmt.Sprintf("SELECT %s UNION ALL SELECT +spelling FROM temp.%s WHERE canonical = %s", strings.Join(params, " UNION ALL SELECT "), id, params[asBlob])
	}
	equal := fmt.Sprintf("%s(%s) = %s", id, quote(name), params[asBlob])
	if kind == schema.Utf8 { // strings follow the column's collation
		equal = fmt.Sprintf("typeof(%[1]s) = 'text' AND %[1]s = %[2]s OR %[3]s", quote(name), params[asText], equal)
	}
	k.condition = fmt.Sprintf("%s IN (%s) AND (%s)", quote(name), candidates, equal)
	return k, c.CreateFunction(id, 1, sqlite3.DETERMINISTIC|sqlite3.DIRECTONLY, func(ctx sqlite3.Context, args ...sqlite3.Value) {
		if text, ok := k.read(args[0]); ok {
			ctx.ResultBlob(text)
		}
	})
}

// bindSpellings binds the usual spellings of a key.
func (k *lookupKey) bindSpellings(s *sqlite3.Stmt, c *frame.Column, row int) error {
	if c.Null(row) {
		return s.BindNull(k.first + asBlob)
	}
	text := k.text(c, row)
	err := errors.Join(s.BindBlob(k.first+asBlob, text), s.BindRawText(k.first+asText, text))
	n, notInteger := strconv.ParseInt(string(text), 10, 64)
	if notInteger == nil {
		err = errors.Join(err, s.BindInt64(k.first+asInteger, n))
	}
	// IN keeps the last of equal candidates, and the float -2^63 does not find the equal rowid.
	if f, invalid := strconv.ParseFloat(string(text), 64); invalid == nil && (notInteger != nil || n != math.MinInt64) {
		err = errors.Join(err, s.BindFloat(k.first+asFloat, f))
	}
	if isTimed(c.Type.Kind) {
		err = errors.Join(err, bindTimes(s, k.first+asTime, c, row))
	}
	return errors.Join(err, k.bind(s, k.first+asWritten, c, row))
}
