package mirrorsink

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// checkPrecision rejects a column that keeps a type in which the database would round values without an error.
// A smaller range or length is accepted, because the database rejects the rows that exceed it.
func (m *migration) checkPrecision() error {
	for i, c := range m.to.Columns {
		stored, _ := m.predecessor(c)
		if stored == nil || m.continued[stored.Name] != c.Name || sameType(stored.Type, m.types[i]) ||
			slices.ContainsFunc(m.Change, func(change ColumnChange) bool { return change.Name == c.Name && change.Type != "" }) {
			continue
		}
		if precisionOf(stored.Type).rounds(cmp.Or(precisionOf(c.Native), precisionOf(m.types[i]))) {
			return tableErrorf("the destination's column %s has type %s, which would round or truncate values of type %s; change it to %s, then resync the table",
				stored.Name, stored.Type, c.Native, m.types[i])
		}
	}
	return nil
}

type typeClass int

const (
	exactNumber typeClass = iota + 1
	approximateNumber
	dateTime
	timeOfDay
)

// precision describes a numeric or temporal SQL type, and is zero for other types. Unlike Capacity, it is comparable
// between databases.
type precision struct {
	class         typeClass
	digits, scale int64 // significant and fractional decimal digits
}

var (
	declaration       = lazyregexp.New(`^(\w*)(?:\((\d+)(?:, ?(-?\d+))?\))?`)
	defaultPrecisions = map[string]precision{
		"tinyint": {exactNumber, 3, 0}, "smallint": {exactNumber, 5, 0}, "mediumint": {exactNumber, 8, 0},
		"int": {exactNumber, 10, 0}, "integer": {exactNumber, 10, 0}, "bigint": {exactNumber, 19, 0},
		"numeric": {exactNumber, Unlimited, Unlimited}, "decimal": {exactNumber, Unlimited, Unlimited},
		"real": {approximateNumber, 6, Unlimited}, "float": {approximateNumber, 6, Unlimited}, "double": {approximateNumber, 15, Unlimited},
		"date": {dateTime, 0, -1}, "datetime": {dateTime, 0, 0}, "timestamp": {dateTime, 0, 0}, "time": {timeOfDay, 0, 0},
	}
)

func (p precision) temporal() bool { return p.class == dateTime || p.class == timeOfDay }

// precisionOf parses a type as a database's catalog spells it.
func precisionOf(declared string) precision {
	m := declaration.FindStringSubmatch(strings.ToLower(declared))
	p := defaultPrecisions[m[1]]
	size, _ := strconv.ParseInt(m[2], 10, 64) // both are optional
	scale, _ := strconv.ParseInt(m[3], 10, 64)
	switch {
	case p.temporal() && m[2] != "":
		p.scale = size
	case p.temporal() && strings.Contains(declared, " time zone"): // this spelling defaults to microseconds
		p.scale = 6
	case p.digits == Unlimited && m[2] != "":
		p.digits, p.scale = size, scale
	case p.class == approximateNumber && m[3] != "":
		p.scale = scale
	}
	return p
}

// rounds reports whether the type loses a part of some values of another.
func (p precision) rounds(source precision) bool {
	if p.class == 0 || source.class == 0 || p.temporal() != source.temporal() {
		return false
	}
	return p.scale < source.scale || p.class == approximateNumber && p.digits < source.digits || p.temporal() && p.class != source.class
}
