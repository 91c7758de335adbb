package mirrorsink

import (
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

// Alteration is the difference between two layouts.
type Alteration struct {
	DropKey bool
	Drop    []string
	Change  []ColumnChange // all at once, so names can be swapped
	Add     []StoredColumn
	AddKey  []string
}

// ColumnChange alters a column.
type ColumnChange struct {
	From      StoredColumn
	Name      string
	Type      string // empty if it stays
	AllowNull bool
	// DropExpression makes a generated column a plain one, because the source no longer computes the same values.
	DropExpression bool
}

// migration plans the Alteration for a new definition.
type migration struct {
	dialect   Dialect
	policy    string
	exclusive bool
	from      binding
	layout    *Layout
	to        *mirror.Table
	types     []string // of the columns of to

	Alteration
	kept          []string
	addsKeyColumn bool
	continued     map[string]string // the new names of the stored columns that stay mirrored
}

func (m *migration) has(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return m.dialect.SameName(name, other) })
}

func (m *migration) defines(columns []mirror.Column, name string) bool {
	return slices.ContainsFunc(columns, func(c mirror.Column) bool { return m.dialect.SameName(c.Name, name) })
}

func (m *migration) sameKey(a, b []string) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(name string) bool { return !m.has(b, name) })
}

func (m *migration) stored(name string) *StoredColumn {
	if at := slices.IndexFunc(m.layout.Columns, func(c StoredColumn) bool { return m.dialect.SameName(c.Name, name) }); at >= 0 {
		return &m.layout.Columns[at]
	}
	return nil
}

func (m *migration) plan() error {
	m.continued = map[string]string{}
	for i, c := range m.to.Columns {
		if !m.continueColumn(c, m.types[i]) {
			m.Add = append(m.Add, StoredColumn{Name: c.Name, Type: m.types[i]})
			m.addsKeyColumn = m.addsKeyColumn || slices.Contains(m.to.Key, c.Name)
		}
	}
	for _, c := range m.layout.Columns {
		switch {
		case m.continued[c.Name] != "":
		case m.has(m.from.Kept, c.Name):
			m.keep(c, false)
		case !m.defines(m.from.Columns, c.Name): // it is the user's own
		case m.policy == mirror.StopDropped:
			return tableErrorf("the source dropped column %s or changed it to an incompatible type, and on_drop is 'stop'; drop or rename the destination's column, then resync the table", c.Name)
		case m.policy == mirror.DropDropped:
			m.Drop = append(m.Drop, c.Name)
		default:
			m.keep(c, true)
		}
	}
	var key []string
	for _, name := range m.layout.Key {
		key = append(key, m.continued[name])
	}
	if m.managesKey() && !m.sameKey(key, m.to.Key) {
		m.DropKey, m.AddKey = len(key) > 0, m.to.Key
	}
	return nil
}

// managesKey reports whether the primary key follows that of the source, as opposed to being the user's choice.
func (m *migration) managesKey() bool {
	return m.from.Owned || m.from.Columns != nil && m.sameKey(m.layout.Key, m.from.Key)
}

// predecessor returns the stored column that has the values of a column, or nil, and reports whether the source has changed its type.
func (m *migration) predecessor(c mirror.Column) (stored *StoredColumn, retyped bool) {
	for _, old := range m.from.Columns {
		if old.ID == c.ID || old.ID == 0 && old.Name == c.Name {
			stored, retyped = m.stored(old.Name), old.Native != c.Native || old.Type != c.Type
		}
	}
	if stored == nil && !m.defines(m.from.Columns, c.Name) && !m.has(m.from.Kept, c.Name) {
		stored = m.stored(c.Name) // the user has created or renamed it
	}
	return stored, retyped
}

// continueColumn reports whether a stored column can take the values of a column.
func (m *migration) continueColumn(c mirror.Column, wanted string) bool {
	stored, retyped := m.predecessor(c)
	if stored == nil {
		return false
	}
	inKey := slices.Contains(m.to.Key, c.Name)
	change := ColumnChange{From: *stored, Name: c.Name, AllowNull: !inKey && m.managesKey() && m.has(m.layout.Key, stored.Name)}
	rekeyed := m.from.Owned && inKey != m.has(m.layout.Key, stored.Name) // key columns can have other types
	// The source can have changed between the creation of the table and the mirror's first checkpoint.
	adopted := m.exclusive && m.from.Columns == nil
	outgrown := adopted && strings.HasPrefix(c.Type, "int") && !m.dialect.Widens(wanted, stored.Type)
	switch {
	case !retyped && !rekeyed && !outgrown || sameType(stored.Type, wanted):
	case m.dialect.Widens(stored.Type, wanted):
		change.Type = wanted
	case !m.dialect.Widens(wanted, stored.Type):
		if retyped {
			return false
		}
	case inKey && rekeyed: // the wider type may not be indexable
		change.Type = wanted
	}
	change.DropExpression = stored.Generated && (adopted && c.Generation == "" ||
		slices.ContainsFunc(m.from.Columns, func(old mirror.Column) bool { return old.ID == c.ID && old.Generation != c.Generation }))
	if change.Type != "" || change.DropExpression || change.AllowNull || !m.dialect.SameName(stored.Name, c.Name) {
		m.Change = append(m.Change, change)
	}
	m.continued[stored.Name] = c.Name
	return true
}

// sameType compares declarations. Case matters only if they have quoted labels or names.
func sameType(a, b string) bool {
	return a == b || !strings.ContainsAny(a, `'"`) && strings.EqualFold(a, b)
}

// keep retains a column that is no longer mirrored.
func (m *migration) keep(c StoredColumn, allowNull bool) {
	name := c.Name
	for n := 1; m.defines(m.to.Columns, name) || name != c.Name && m.stored(name) != nil; n++ {
		name = retiredName(c.Name, n)
	}
	if m.kept = append(m.kept, name); allowNull || name != c.Name {
		m.Change = append(m.Change, ColumnChange{From: c, Name: name, AllowNull: allowNull})
	}
}

// Capacity describes the values of a type, for Dialect.Widens.
type Capacity struct {
	Family string
	// Size is the length or the range, and Scale is the number of fractional digits.
	Size, Scale int64
	Signed      bool
}

// Unlimited is the Size or Scale of a type without a limit.
const Unlimited = math.MaxInt64

// Holds reports whether the type can store all values of another.
func (c Capacity) Holds(other Capacity) bool {
	return c.Family == other.Family && c.Size >= other.Size && c.Scale >= other.Scale && (c.Signed || !other.Signed)
}

// Decimal returns the capacity of an exact number.
func Decimal(precision, scale int64) Capacity {
	return Capacity{Family: "exact", Size: 2 * (precision - scale), Scale: scale, Signed: true}
}

// Integer returns the capacity of an integer whose largest value has a number of digits. It is between those of two decimals.
func Integer(digits int64) Capacity {
	return Capacity{Family: "exact", Size: 2*digits - 1, Signed: true}
}
