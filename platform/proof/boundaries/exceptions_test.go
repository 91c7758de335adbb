package boundaries

import (
	"math"
	"math/big"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// exception describes values that do not cross some boundaries exactly. Its conditions apply at any level of nesting.
type exception struct {
	tables *regexp.Regexp // matches table.name
	types  func(model.Type) bool
	values func(model.Type, model.Value) bool
	reason string
}

type exceptions []exception

func forTypes(tables string, types func(model.Type) bool, reason string) exception {
	return exception{tables: regexp.MustCompile(tables), types: types, reason: reason}
}

func forValues(tables string, values func(model.Type, model.Value) bool, reason string) exception {
	return exception{tables: regexp.MustCompile(tables), values: values, reason: reason}
}

// knownFaults are values that Weir changes although it should not. Delete an entry with its fix.
var knownFaults = exceptions{
	forValues(`^(write .*(json|elasticsearch)|key .*elasticsearch)`, isNotFinite, "JSON output has null for NaN and the infinities"),
	forValues(`^(read|write) (file/)?[^/]*(/inferred)? BIGINT>DOUBLE`, isLargeInteger, "integers above 2^53 are rounded to fit a DOUBLE"),
	forValues(`^write (postgres|mysql)(/inferred)? (DECIMAL\(12, 4\)|DOUBLE)>`, hasFraction, "a destination with fewer decimal places receives rounded values"),
	forValues(`^native (b\d+ /\* )?numeric($|\[| )`, exceedsScale, "a numeric without a precision is rounded to 18 places"),
}

// conversions are changes that follow from the declared types, or from what the other system can represent.
var conversions = exceptions{
	forValues(`^(read|write) (file/)?[^/]* DOUBLE>FLOAT`, isInFloatRange, "a FLOAT column has the nearest value"),
	forValues(`/exact DOUBLE>FLOAT`, isTextOfFloat, "the text could be that of a FLOAT"),
	forValues(`/exact (DECIMAL\(38, 18\)|BIGINT)>DOUBLE`, isTextOfDouble, "the digits are those of the shortest text of a DOUBLE"),
	forValues(`^read (json|debezium-json|csv|elasticsearch) DECIMAL\(12, 4\)>`, hasFraction, "text formats round decimals, as in Flink"),
	forValues(`^read (json|debezium-json|csv|elasticsearch|postgres.*) BYTES>STRING`, isAny, "the string is the Base64 or hexadecimal text"),
	forValues(`DOUBLE>BIGINT`, isLargeInteger, "the integer has the digits of the shortest text of the DOUBLE"),
	forValues(`^write (postgres|mysql)(/inferred)? STRING>`, endsWithSpace, "SQL removes trailing spaces that exceed the length"),
	forValues(`^read sqlite BIGINT>TIMESTAMP`, isEpochSeconds, "integers are seconds since 1970"),
	forValues(`^key file`, isEmpty, "as in Flink, an empty partition value is NULL"),
	forValues(`^write raw`, isNull, "NULL is an empty record"),
	forValues(` (mysql|sqlite)`, isNegativeZero, "the database has no negative zero"),
	forValues(` view`, isNegativeZero, "a view stores the values of its key in a form in which the two zeros are equal"),
	forValues(`postgres.*(nullable|required)`, containsNegativeZero, "jsonb has no negative zero"),
}

// limits are the types and values that a boundary does not support. Weir may reject them, but must not change them.
var limits = exceptions{
	forTypes(`csv`, sample.IsNested, "CSV has no nested values"),
	forTypes(` raw`, func(t model.Type) bool { return !sample.IsText(t) && !t.Is(model.Bytes) }, "raw records are strings or bytes"),
	forTypes(`avro`, func(t model.Type) bool { return isMap(t) && !sample.IsText(t.Fields[0]) }, "the keys of an Avro map are strings"),
	forTypes(`protobuf`, func(t model.Type) bool { return t.Is(model.Decimal, model.Date, model.Time) }, "Protobuf has no such type"),
	forTypes(`protobuf`, func(t model.Type) bool { return isMap(t) && t.Fields[0].Is(model.Bytes) }, "Protobuf has no such map key"),
	forTypes(`protobuf`, func(t model.Type) bool { return isRepeated(t) && isRepeated(t.Fields[len(t.Fields)-1]) }, "Protobuf cannot repeat a repeated field"),
	forTypes(`protobuf.* nullable`, func(t model.Type) bool { return t.Is(model.Array) }, "the elements of a repeated field cannot be NULL"),
	forTypes(`protobuf(-confluent)? nullable`, isMap, "a map and its values cannot be NULL; see protobufPresence"),
	forTypes(`^read iceberg`, func(t model.Type) bool { return isRepeated(t) && sample.AnyType(t, isRow) }, "PyIceberg writes NULL as an empty list"),
	forTypes(`iceberg/partitioned`, func(t model.Type) bool { return t.Is(model.Float, model.Double) }, "the sink rejects such partitions"),
	forValues(`^write iceberg/partitioned`, isNearLeastInteger, "the truncate transform overflows"),
	forTypes(` view`, isVariant, "the JSON text of a result does not tell a VARIANT from a string"),
	forValues(`^key file`, isLong, "a directory name has at most 255 bytes"),
	forTypes(`mysql`, func(t model.Type) bool { return t.Scale > 30 }, "MySQL has at most 30 decimal places"),
	forValues(`postgres`, containsNUL, "PostgreSQL cannot store NUL in a string"),
	forValues(`^(read|lookup) mysql(-cdc)? nullable`, isRoundedInJSON, "MySQL's JSON has no exact numbers"),
	forValues(`mysql`, isNotFinite, "MySQL has no NaN and no infinities"),
	forValues(`^write json-confluent`, isNotFinite, "JSON Schema has no NaN and no infinities"),
	forValues(`^key elasticsearch`, isInvalidDocumentID, "a document ID is valid UTF-8 and not empty"),
	forValues(`^(read|lookup) sqlite`, isNaN, "SQLite's REAL has no NaN"),
}

var isMariaDB = os.Getenv("WEIR_MYSQLD") == ""

// exclude reports whether a type is excepted.
func (all exceptions) exclude(table string, t model.Type) bool {
	return slices.ContainsFunc(all, func(e exception) bool {
		return e.types != nil && sample.AnyType(t, e.types) && e.tables.MatchString(table)
	})
}

// cover reports whether a value is excepted.
func (all exceptions) cover(table string, t model.Type, v model.Value) bool {
	return slices.ContainsFunc(all, func(e exception) bool {
		return e.values != nil && sample.AnyValue(t, v, e.values) && e.tables.MatchString(table)
	})
}

func isMap(t model.Type) bool      { return t.Is(model.Map, model.Multiset) }
func isRow(t model.Type) bool      { return t.Is(model.Struct) }
func isVariant(t model.Type) bool  { return t.Is(model.Variant) }
func isRepeated(t model.Type) bool { return isMap(t) || t.Is(model.Array) }

func isAny(model.Type, model.Value) bool      { return true }
func isNull(_ model.Type, v model.Value) bool { return v == nil }

func isEmpty(_ model.Type, v model.Value) bool { return v == "" || v == model.Binary("") }
func isLong(_ model.Type, v model.Value) bool  { return len(bytesOf(v)) > 150 }

func isNotFinite(_ model.Type, v model.Value) bool {
	f, ok := v.(float64)
	return ok && (math.IsNaN(f) || math.IsInf(f, 0))
}

func isNaN(_ model.Type, v model.Value) bool {
	f, ok := v.(float64)
	return ok && math.IsNaN(f)
}

func isRoundedInJSON(t model.Type, _ model.Value) bool {
	return !isMariaDB && sample.IsNested(t) && sample.AnyType(t, func(part model.Type) bool { return part.Is(model.Double, model.Decimal) })
}

func isNegativeZero(_ model.Type, v model.Value) bool {
	f, ok := v.(float64)
	return ok && f == 0 && math.Signbit(f)
}

func containsNegativeZero(t model.Type, v model.Value) bool {
	return isJSONB(t) && sample.AnyValue(t, v, isNegativeZero)
}

func isInFloatRange(_ model.Type, v model.Value) bool {
	f, ok := v.(float64)
	return ok && math.Abs(f) <= math.MaxFloat32
}

func isLargeInteger(_ model.Type, v model.Value) bool {
	if n, ok := v.(int64); ok {
		v = float64(n)
	}
	f, ok := v.(float64)
	return ok && math.Abs(f) >= 1<<53 && math.Abs(f) <= 1<<63
}

func isEpochSeconds(_ model.Type, v model.Value) bool {
	n, _ := v.(int64)
	return math.Abs(float64(n)) < 1e12
}

func isNearLeastInteger(t model.Type, v model.Value) bool {
	n, _ := v.(int64)
	return t.Is(model.Int, model.BigInt) && n < -1<<(t.Bits()-1)+truncateWidth
}

func hasFraction(_ model.Type, v model.Value) bool {
	f, isFloat := v.(float64)
	r, isDecimal := v.(*big.Rat)
	return isFloat && math.Abs(f-math.Trunc(f)) > 0 || isDecimal && !r.IsInt()
}

func exceedsScale(t model.Type, v model.Value) bool {
	r, ok := v.(*big.Rat)
	if !ok {
		return false
	}
	places, _ := r.FloatPrec()
	return places > t.Scale
}

func containsNUL(_ model.Type, v model.Value) bool {
	s, _ := v.(string)
	return strings.Contains(s, "\x00")
}

func isInvalidDocumentID(_ model.Type, v model.Value) bool {
	id := bytesOf(v)
	return id != nil && (len(id) == 0 || len(id) > 512 || !utf8.Valid(id))
}

// isTextOfFloat reports whether a number has as few digits as the text of a FLOAT.
func isTextOfFloat(t model.Type, v model.Value) bool {
	f, _ := v.(float64)
	return isInFloatRange(t, v) && must(strconv.ParseFloat(strconv.FormatFloat(f, 'g', 9, 64), 64)) == f
}

func isTextOfDouble(t model.Type, v model.Value) bool {
	if !t.Exact() || v == nil {
		return false
	}
	exact, _ := new(big.Rat).SetString(sample.Text(t, v))
	nearest, _ := exact.Float64()
	shortest, _ := new(big.Rat).SetString(model.Text(nearest))
	return shortest.Cmp(exact) == 0
}

func endsWithSpace(_ model.Type, v model.Value) bool {
	s, _ := v.(string)
	return strings.TrimRight(s, " \t\r\n") != s
}
