package faker

import (
	"math/big"
	"strconv"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// appendValue converts generated text to the type of its column. It returns false if the text is not valid for that type.
func appendValue(to *frame.ColumnBuilder, text []byte) bool {
	switch t := to.Type(); t.Kind {
	case schema.Utf8, schema.Binary:
		to.AppendBytes(text)
		return true
	case schema.Bool:
		v, err := strconv.ParseBool(string(text))
		to.AppendBool(v)
		return err == nil
	case schema.Float32, schema.Float64:
		v, err := strconv.ParseFloat(string(text), 8*t.Kind.Width())
		sqlvalue.AppendFloat(to, v)
		return err == nil
	case schema.Decimal:
		exact, ok := new(big.Rat).SetString(string(text))
		if !ok {
			return false
		}
		v, problem := sqlvalue.ParseDecimal([]byte(exact.FloatString(t.Scale)), t.Precision, t.Scale)
		to.AppendDecimal(v.Hi, v.Lo)
		return problem == ""
	case schema.Date32, schema.Time, schema.DateTime, schema.Timestamp:
		return appendTime(to, string(text))
	}
	v, problem := sqlvalue.ParseInt(text)
	return problem == "" && to.AppendInt(v)
}

func appendTime(to *frame.ColumnBuilder, text string) bool {
	for _, layout := range []string{time.DateTime, time.DateOnly, time.TimeOnly, time.RFC3339} {
		at, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		micros := at.UnixMicro()
		switch to.Type().Kind {
		case schema.Time:
			micros = sqlvalue.FloorMod(micros, sqlvalue.MicrosPerDay)
		case schema.Date32:
			micros = sqlvalue.FloorDiv(micros, sqlvalue.MicrosPerDay)
		default:
		}
		return to.AppendInt(micros)
	}
	return false
}
