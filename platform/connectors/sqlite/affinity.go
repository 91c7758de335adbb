package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// affinity is the type to which SQLite converts the values of a column where it can, even if that loses digits.
type affinity string

const (
	noAffinity      affinity = ""
	textAffinity    affinity = "TEXT"
	realAffinity    affinity = "REAL"
	numericAffinity affinity = "NUMERIC" // INTEGER affinity stores values in the same way
)

// affinityOf applies SQLite's rules to the declared type of a column.
func affinityOf(declared string, strict bool) affinity {
	declared = strings.ToUpper(declared)
	contains := func(part string) bool { return strings.Contains(declared, part) }
	switch {
	case contains("INT"):
		return numericAffinity
	case contains("CHAR"), contains("CLOB"), contains("TEXT"):
		return textAffinity
	case contains("BLOB"), declared == "", strict && declared == "ANY":
		return noAffinity
	case contains("REAL"), contains("FLOA"), contains("DOUB"): //nolint:misspell // SQLite matches this substring
		return realAffinity
	}
	return numericAffinity
}

func (a affinity) numeric() bool { return a == numericAffinity || a == realAffinity }

// mayChange reports whether the affinity could change a value.
func (a affinity) mayChange(c *frame.Column, row int) bool {
	switch kind := c.Type.Kind; {
	case c.Null(row):
		return false
	case kind.Integer():
		n := c.IntAt(row)
		return a == realAffinity && (n == math.MaxInt64 || int64(float64(n)) != n)
	case kind == schema.Utf8, kind == schema.Decimal:
		return a.numeric()
	default:
		return isFloat(kind) && a == textAffinity
	}
}

// createProbe creates a private table with a column for each affinity. The sink tries values there instead of predicting
// the result, because SQLite converts between numbers and text with its own rounding.
const createProbe = `PRAGMA temp_store = MEMORY; CREATE TEMP TABLE weir_probe ("TEXT" TEXT, "REAL" REAL, "NUMERIC" NUMERIC);
	INSERT INTO temp.weir_probe DEFAULT VALUES`

// affinityError rejects a value that its column would change.
type affinityError struct{ error }

// exactBinder binds the values that a column of the sink's table can store.
type exactBinder struct {
	*codec
	name        string
	affinity    affinity
	store, load *sqlite3.Stmt // on the probe table; nil until first use
}

func (b *exactBinder) bindExact(s *sqlite3.Stmt, param int, c *frame.Column, row int) error {
	if !b.affinity.mayChange(c, row) {
		return b.bind(s, param, c, row)
	}
	got, ok, err := b.probe(s.Conn(), c, row)
	if err != nil {
		return err
	}
	switch want := b.text(c, row); {
	case ok && bytes.Equal(got, want), b.affinity.numeric() && bytes.Equal(b.stored, want):
		return b.bind(s, param, c, row)
	case b.affinity == textAffinity: // SQLite's text of this float has too few digits
		return s.BindRawText(param, want)
	default:
		return affinityError{fmt.Errorf("column %s: %w; declare the SQLite column as TEXT, or cast the value",
			b.name, database.InvalidValue(want, "would be stored as "+string(b.stored)))}
	}
}

// probe stores a value in the probe table and returns the result of reading it.
func (b *exactBinder) probe(db *sqlite3.Conn, c *frame.Column, row int) (text []byte, ok bool, err error) {
	if b.load == nil {
		name := quote(string(b.affinity))
		if b.store, _, err = db.Prepare("UPDATE temp.weir_probe SET " + name + " = ?"); err != nil {
			return nil, false, err
		}
		if b.load, _, err = db.Prepare("SELECT " + name + " FROM temp.weir_probe"); err != nil {
			return nil, false, err
		}
	}
	if err = b.bind(b.store, 1, c, row); err == nil {
		err = b.store.Exec()
	}
	if err == nil && b.load.Step() {
		text, ok = b.read(b.load.ColumnValue(0))
	}
	return text, ok, errors.Join(err, b.load.Err(), b.load.Reset())
}
