package database

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unsafe"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

func join(names []string) string { return strings.Join(names, ", ") }

// ErrNull reports a NULL in a column that is not nullable.
var ErrNull = errors.New("is null, but the column is not nullable")

// maxShown is the number of bytes of a value that an error quotes.
const maxShown = 60

// InvalidValue returns the error for an invalid value.
func InvalidValue(text []byte, why any) error {
	if len(text) > maxShown {
		text = append(bytes.Clone(text[:maxShown]), "…"...)
	}
	return fmt.Errorf("%q %v", text, why)
}

// AppendScalar parses a number, time or string as databases format it in a UTC session. After an error the caller
// cancels the row.
func AppendScalar(to *frame.ColumnBuilder, t *schema.Type, text []byte) error {
	var p scalar.Problem
	switch t.Kind {
	case schema.Int8, schema.Int16, schema.Int32, schema.Int64:
		var n int64
		if n, p = sqlvalue.ParseInt(text); p == "" && !to.AppendInt(n) {
			p = sqlvalue.TooLarge
		}
	case schema.Float32, schema.Float64:
		size := 8 * t.Kind.Width()
		f, err := strconv.ParseFloat(unsafe.String(unsafe.SliceData(text), len(text)), size)
		if err != nil {
			return InvalidValue(text, sqlvalue.TooLarge)
		}
		sqlvalue.AppendFloat(to, f)
	case schema.Decimal:
		v, problem := sqlvalue.ParseDecimal(text, t.Precision, t.Scale)
		if p = problem; p == "" {
			to.AppendDecimal(v.Hi, v.Lo)
		}
	case schema.Date32:
		days, problem := scalar.ParseDate(text)
		if p = problem; p == "" {
			to.AppendInt32(days)
		}
	case schema.Timestamp, schema.DateTime: // both are the same in UTC
		micros, problem := scalar.ParseTime(text)
		if problem == scalar.NoZone {
			micros, problem = scalar.ParseLocal(text, schema.DateTime)
		}
		if p = problem; p == "" {
			to.AppendInt64(micros)
		}
	case schema.Time:
		micros, problem := scalar.ParseLocal(text, schema.Time)
		if p = problem; p == "" {
			to.AppendInt64(micros)
		}
	default:
		to.AppendBytes(text)
	}
	if p != "" {
		return InvalidValue(text, p)
	}
	return nil
}
