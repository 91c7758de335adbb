package iceberg

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"

	apache "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/int128"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// Part is a partition field of a new table.
type Part struct {
	Column string
	by     transform
}

// transform derives a partition value from a column value.
type transform struct {
	name  string
	width int64 // of bucket and truncate
}

// The transforms.
const (
	identity = "identity"
	bucketed = "bucket"
	truncate = "truncate"
	year     = "year"
	month    = "month"
	day      = "day"
	hour     = "hour"
	void     = "void"
)

func (t transform) String() string {
	if t.width > 0 {
		return fmt.Sprintf("%s[%d]", t.name, t.width)
	}
	return t.name
}

// ParseParts parses semicolon-separated partition fields, such as day(at);bucket(16,id);city.
func ParseParts(text string, rows *schema.Schema) ([]Part, error) {
	var parts []Part
	for _, one := range connector.KeyColumns(text, rows) {
		p := Part{strings.TrimSpace(one), transform{name: identity}}
		if name, rest, found := strings.Cut(p.Column, "("); found && strings.HasSuffix(rest, ")") && (rows == nil || rows.Index(p.Column) < 0) {
			p.Column, p.by.name = strings.TrimSuffix(rest, ")"), strings.TrimSpace(name)
			if width, column, two := strings.Cut(p.Column, ","); two {
				n, err := strconv.ParseInt(strings.TrimSpace(width), 10, 32)
				if err != nil || n < 1 {
					return nil, fmt.Errorf("invalid partition transform %q: expected a form such as %s(16, COLUMN)", one, p.by.name)
				}
				p.by.width, p.Column = n, column
			}
			p.Column = strings.TrimSpace(p.Column)
		}
		if wide := p.by.name == bucketed || p.by.name == truncate; wide != (p.by.width > 0) || !slices.Contains([]string{identity, bucketed, truncate, year, month, day, hour}, p.by.name) {
			return nil, fmt.Errorf("invalid partition field %q: expected a column name, year(COLUMN), month(COLUMN), day(COLUMN), hour(COLUMN), bucket(N, "+
				"COLUMN) or truncate(N, COLUMN)", one)
		}
		if rows != nil {
			at := rows.Index(p.Column)
			if at < 0 {
				return nil, fmt.Errorf("column %q not found; the available columns are %s", p.Column, strings.Join(rows.Names(), ", "))
			}
			if source := typOf(newType(&rows.Fields[at].Type, new(int))); !p.by.takes(source) {
				return nil, fmt.Errorf("the partition transform in %q is not supported for a column of type %s", one, rows.Fields[at].Type)
			}
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// newSpec returns the partition spec of a new table.
func newSpec(parts []Part, columns *apache.Schema) (apache.PartitionSpec, error) {
	suffix, top := map[string]string{identity: "", truncate: "_trunc"}, columnsOf(columns.Fields())
	fields := make([]apache.PartitionField, len(parts))
	for i, p := range parts {
		end, ok := suffix[p.by.name]
		if !ok {
			end = "_" + p.by.name
		}
		by, err := apache.ParseTransform(p.by.String())
		if err != nil {
			return apache.PartitionSpec{}, err
		}
		fields[i] = apache.PartitionField{SourceIDs: []int{columnNamed(top, p.Column).ID}, FieldID: apache.PartitionDataIDStart + i, Name: p.Column + end, Transform: by}
	}
	return apache.NewPartitionSpec(fields...), nil
}

func parseTransform(text string) transform {
	name, rest, found := strings.Cut(text, "[")
	if !found {
		return transform{name: text}
	}
	width, _ := strconv.ParseInt(strings.TrimSuffix(rest, "]"), 10, 64) // 0 is rejected
	return transform{name, width}
}

// takes reports whether the transform supports a type.
func (t transform) takes(source typ) bool {
	instant := source.Name == "timestamp" || source.Name == "timestamptz"
	number := source.Name == "int" || source.Name == "long" || source.Name == decimalType
	text := source.Name == "string" || source.Name == "binary"
	switch t.name {
	case void:
		return true
	case identity:
		return number || text || instant || source.Name == "date" || source.Name == "time" || source.Name == "boolean"
	case bucketed:
		return t.width > 0 && (number || text || instant || source.Name == "date" || source.Name == "time")
	case truncate:
		return t.width > 0 && (number || text)
	case year, month, day:
		return instant || source.Name == "date"
	}
	return t.name == hour && instant
}

// result returns the type of the partition value.
func (t transform) result(source typ) typ {
	switch t.name {
	case year, month, hour, bucketed:
		return typ{Name: "int"}
	case day:
		return typ{Name: "date"}
	}
	return source
}

const microsPerHour = 3600 * sqlvalue.MicrosPerSecond

// appendValue writes the single value of a partition for a row whose column is not null.
func (t transform) appendValue(dst []byte, source typ, c *frame.Column, row int) []byte {
	switch t.name {
	case identity:
		return source.appendSingle(dst, c, row)
	case bucketed:
		return appendInt(dst, 4, int64(hash(source, c, row)&0x7fffffff)%t.width)
	case truncate:
		return t.truncated(dst, source, c, row)
	case hour:
		return appendInt(dst, 4, sqlvalue.FloorDiv(c.IntAt(row), microsPerHour))
	}
	days := c.IntAt(row)
	if source.Name != "date" {
		days = sqlvalue.FloorDiv(days, sqlvalue.MicrosPerDay)
	}
	if t.name == day {
		return appendInt(dst, 4, days)
	}
	at := time.Unix(days*int64(24*time.Hour/time.Second), 0).UTC()
	if t.name == year {
		return appendInt(dst, 4, int64(at.Year()-1970))
	}
	return appendInt(dst, 4, int64((at.Year()-1970)*12+int(at.Month())-1))
}

func (t transform) truncated(dst []byte, source typ, c *frame.Column, row int) []byte {
	switch source.Name {
	case "string":
		return append(dst, prefix(c.BytesAt(row), int(t.width))...)
	case "binary":
		b := c.BytesAt(row)
		return append(dst, b[:min(int64(len(b)), t.width)]...)
	case decimalType:
		v := sqlvalue.DecimalAt(c, row)
		_, rest := v.QuoRem(int128.Of(t.width))
		if rest.Sign() < 0 {
			rest, _ = rest.Add(int128.Of(t.width))
		}
		v, _ = v.Sub(rest) // checkRow rejects a result that overflows the column's type
		return appendDecimal(dst, v)
	}
	v := c.IntAt(row)
	return appendInt(dst, source.width(), sqlvalue.Floor(v, t.width))
}

// hash returns the 32-bit Murmur3 hash that determines the bucket.
func hash(source typ, c *frame.Column, row int) uint32 {
	var room [16]byte
	switch {
	case source.Name == decimalType:
		return murmur(appendDecimal(room[:0], sqlvalue.DecimalAt(c, row)))
	case source.width() > 0:
		return murmur(binary.LittleEndian.AppendUint64(room[:0], uint64(c.IntAt(row))))
	}
	return murmur(c.BytesAt(row))
}

func murmur(b []byte) uint32 {
	const c1, c2 = 0xcc9e2d51, 0x1b873593
	h, size := uint32(0), uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h ^= bits.RotateLeft32(binary.LittleEndian.Uint32(b)*c1, 15) * c2
		h = bits.RotateLeft32(h, 13)*5 + 0xe6546b64
	}
	var rest uint32
	for i, x := range b {
		rest |= uint32(x) << (8 * i)
	}
	h ^= bits.RotateLeft32(rest*c1, 15) * c2 // has no effect if there are no remaining bytes
	h ^= size
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}
