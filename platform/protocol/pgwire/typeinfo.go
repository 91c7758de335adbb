package pgwire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// typeInformationQuery is the WITH table that identifies the query of typeInformation.
const typeInformationQuery = "typeinfo_tree"

var digitRuns = lazyregexp.New(`\d+`)

// elementOID returns the element type of an array type, or 0.
func elementOID(array uint32) uint32 {
	for element, oid := range dialect.ArrayOIDs {
		if oid == array {
			return element
		}
	}
	return 0
}

// typeArguments returns the numbers in a type such as DECIMAL(10, 2).
func typeArguments(kind string) (first, second int, found bool) {
	_, arguments, found := strings.Cut(kind, "(")
	_, _ = fmt.Sscanf(arguments, "%d, %d", &first, &second) // numbers that are absent are 0
	return first, second, found
}

// modifierOf returns the type modifier of a column, or -1 for none. A DECIMAL of the maximum
// precision, such as a sum, corresponds to a numeric without a precision.
func modifierOf(kind string, t dialect.Type) int {
	switch first, second, sized := typeArguments(kind); {
	case t.Category == "S" && sized:
		return first + dialect.ModifierOffset
	case t.Internal == "numeric" && first < sqltype.MaxPrecision:
		return first<<16 + second + dialect.ModifierOffset
	case strings.HasPrefix(t.Internal, "timestamp") && sized:
		return first
	}
	return -1
}

// storageOf returns the code of a type's storage strategy in PostgreSQL: plain, main or extended.
func storageOf(t dialect.Type) string {
	switch {
	case t.Size > 0:
		return "p"
	case t.Internal == "numeric":
		return "m"
	}
	return "x"
}

// sizesOf returns the length, numeric precision, numeric scale and datetime precision of a type.
func sizesOf(kind string, t dialect.Type) []any {
	switch first, second, sized := typeArguments(kind); {
	case t.Category == "S" && sized:
		return []any{first, nil, nil, nil}
	case t.Category == "D":
		return []any{nil, nil, nil, first}
	case t.Internal == "numeric":
		return []any{nil, first, second, nil}
	case strings.HasPrefix(t.Internal, "int"):
		return []any{nil, 8 * t.Size, 0, nil}
	case t.Category == "N":
		return []any{nil, map[int16]int{4: 24, 8: 53}[t.Size], nil, nil}
	}
	return make([]any, 4)
}

// typeInformation answers the recursive query with which asyncpg inspects array types. Its
// parameter lists type OIDs. The engine has no recursive queries.
func typeInformation(arguments []syntax.Argument) *meaning {
	m := &meaning{ready: &weirv1.RunQueryResponse{}}
	for _, c := range columns(`oid BIGINT, ns STRING, name STRING, kind BYTES, basetype BIGINT, elemtype BIGINT, elemdelim BYTES, range_subtype BIGINT,
		attrtypoids STRING, attrnames STRING, depth INT, basetype_name STRING, elemtype_name STRING, range_subtype_name STRING`) {
		m.ready.Columns = append(m.ready.Columns, &weirv1.QueryColumn{Name: c.name, Type: c.kind})
	}
	var wanted []string
	for _, a := range arguments {
		wanted = append(wanted, digitRuns.FindAllString(a.Text, -1)...)
	}
	for _, t := range dialect.Types {
		if element, ok := dialect.TypeByOID(elementOID(t.OID)); ok && slices.Contains(wanted, strconv.FormatUint(uint64(t.OID), 10)) {
			// The kind b and the delimiter "," are bytes, and so in Base64.
			m.ready.Rows = append(m.ready.Rows, fmt.Sprintf(`[%d,"pg_catalog",%q,"Yg==",null,%d,"LA==",null,null,null,0,null,%q,null]`, t.OID, t.Internal, element.OID, element.Name))
		}
	}
	return m
}
