package mysql

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

// typeSyntax matches column types, but nothing that could extend a statement.
var typeSyntax = lazyregexp.New(`(?i)^((\w+)(?:\((\d+)(?:, ?(\d+))?\)|\((?:'(?:[^'\\]|\\.)*',?)+\))?( unsigned)?(?: zerofill)?)(?: CHARACTER SET (\w+))?(?: COLLATE (\w+))?$`)

// parsedType is a column type. Its kind is empty if the syntax is invalid.
type parsedType struct {
	full, kind         string // as in column
	size, scale        int64
	unsigned           bool
	charset, collation string
}

func parseMirrorType(declared string) (t parsedType) {
	if m := typeSyntax.FindStringSubmatch(declared); m != nil {
		charset, _, _ := strings.Cut(cmp.Or(m[6], m[7], "utf8mb4"), "_")
		t = parsedType{full: m[1], kind: strings.ToLower(m[2]), unsigned: m[5] != "", charset: charset, collation: m[7]}
		t.size, _ = strconv.ParseInt(m[3], 10, 64) // both are optional
		t.scale, _ = strconv.ParseInt(m[4], 10, 64)
	}
	return t
}

// exactCollation returns the collation that distinguishes the most strings, or an empty string for an unknown character set.
func (s *mirrorSession) exactCollation(charset string) string {
	for _, suffix := range []string{"_nopad_bin", "_0900_bin", "_bin"} {
		if s.collations[charset+suffix] {
			return charset + suffix
		}
	}
	return ""
}

func (s *mirrorSession) ColumnTypes(_ context.Context, t *mirror.Table) ([]string, error) {
	rows, err := t.Schema()
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	types := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		keyLength := 0
		if slices.Contains(t.Key, c.Name) {
			keyLength = keyCharacters / len(t.Key)
		}
		if types[i] = createdType(&rows.Fields[i].Type, keyLength); t.Dialect == "mysql" {
			types[i] = cmp.Or(s.supportedType(parseMirrorType(c.Native)), types[i])
		}
	}
	return types, nil
}

// supportedType returns the declaration of a source's type, or an empty string if the sink cannot write such a column.
func (s *mirrorSession) supportedType(t parsedType) string {
	switch t.kind {
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext", "enum", "set":
		if s.collations[t.collation] {
			return t.full + " COLLATE " + t.collation
		}
		return t.full + " COLLATE " + cmp.Or(s.exactCollation(t.charset), s.exactCollation("utf8mb4"))
	case "uuid", "inet4", "inet6":
		if s.maria {
			return t.full
		}
	case "geomcollection": // MariaDB lacks this name
		return "geometrycollection"
	case "json":
		return t.full
	}
	if _, ok := classes[t.kind]; ok && t.kind != "vector" {
		return t.full
	}
	return ""
}

var (
	integerDigits = map[string]int64{"boolean": 3, "tinyint": 3, "smallint": 5, "mediumint": 7, "int": 10, "bigint": 19}
	lobLengths    = map[string]int64{"tiny": 1<<8 - 1, "": 1<<16 - 1, "medium": 1<<24 - 1, "long": 1<<32 - 1}
)

func (t parsedType) capacity() mirrorsink.Capacity {
	c := mirrorsink.Capacity{Family: t.kind, Size: t.size, Scale: t.scale}
	switch digits := integerDigits[t.kind]; {
	case digits > 0 && t.unsigned:
		c = mirrorsink.Integer(digits + 1)
	case digits > 0:
		c = mirrorsink.Integer(digits)
	case t.kind == "decimal":
		c = mirrorsink.Decimal(t.size, t.scale)
	case t.kind == "float" && t.size == 0:
		c.Size = 4
	case t.kind == "double" && t.size == 0:
		c.Family, c.Size = "float", 8
	case t.kind == "float" || t.kind == "double" || t.kind == "binary":
		c.Family = t.full
	case t.kind == "char" || t.kind == "varchar":
		c.Family = "text"
	case t.kind == "geomcollection":
		c.Family = "geometrycollection"
	case t.kind == "varbinary":
		c.Family = "blob"
	case strings.HasSuffix(t.kind, "text") || strings.HasSuffix(t.kind, "blob"):
		prefix := len(t.kind) - len("text")
		c.Family, c.Size = t.kind[prefix:], lobLengths[t.kind[:prefix]]
	}
	c.Signed = !t.unsigned
	return c
}

func widensType(from, to string) bool {
	a, b := parseMirrorType(from), parseMirrorType(to)
	switch {
	case a.kind == "" || a.charset != b.charset && b.charset != "utf8mb4", b.kind == "char" && a.kind != "char":
		return false
	case classes[a.kind] == shapes && b.kind == "geometry":
		return true
	case a.kind == b.kind && (a.kind == "enum" || a.kind == "set"):
		all := labels(b.full)
		return !slices.ContainsFunc(labels(a.full), func(label string) bool { return !slices.Contains(all, label) })
	}
	return b.capacity().Holds(a.capacity())
}
