package row

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// goneMark is the name suffix of a field that its function no longer has. The field's ID stays reserved: older rows
// still contain the value, and no other field may read it.
const goneMark = "$"

// Adopt returns the storage schema for a function's rows, given the schema of the rows that are
// already stored. The result has every current field, matched by name, and marks the other stored
// fields as removed. The IDs in placed are only struct positions, which change with every edit, so
// such a field keeps its stored ID if its name is known and otherwise gets an unused ID. Any other
// ID is explicit, and is rejected if it conflicts with the stored names. A removed field that is added
// again gets an unused ID, and therefore starts without values. The error is a *DriftError.
func Adopt(stored, now *Schema, placed []int) (*Schema, error) {
	out := &Schema{}
	next := 1
	for _, f := range slices.Concat(stored.Fields, now.Fields) {
		if stored.Field(f.ID) != nil || !slices.Contains(placed, f.ID) {
			next = max(next, f.ID+1)
		}
	}
	for i := range now.Fields {
		f := now.Fields[i]
		known, drift := stored.find(&f, now, placed)
		if known != nil {
			f.Type, drift = adoptType(&known.Type, &f.Type, tagged)
		}
		switch {
		case drift != nil:
			drift.Old, drift.New = stored.String(), now.String()
			drift.Reason = "field " + schema.QuoteName(f.Name) + " " + drift.Reason
			return nil, drift
		case known != nil:
			f.ID = known.ID
		case slices.Contains(placed, f.ID) || stored.removed(&f):
			f.ID = next
			next++
		}
		out.Fields = append(out.Fields, f)
	}
	for _, f := range stored.Fields {
		if out.Field(f.ID) == nil {
			if !f.gone() {
				f.Name = goneName(&f, stored, out)
			}
			out.Fields = append(out.Fields, f)
		}
	}
	slices.SortFunc(out.Fields, func(a, b Field) int { return a.ID - b.ID })
	if len(out.Fields) > schema.MaxFields || next > MaxID+1 {
		return nil, &DriftError{Old: stored.String(), New: now.String(), Reason: fmt.Sprintf("including removed fields, the state has more than %d fields or an ID above %d", schema.MaxFields, MaxID),
			Hint: "rename the state"}
	}
	return out, nil
}

// find returns the stored field that corresponds to f, or nil if f is new. It returns an error if the match is
// ambiguous.
func (s *Schema) find(f *Field, now *Schema, placed []int) (*Field, *DriftError) {
	byName := slices.Contains(placed, f.ID)
	known, there := s.Named(f.Name), s.Field(f.ID)
	unused := s.Fields[len(s.Fields)-1].ID + 1
	switch {
	case s.removed(f), byName && s.Named(f.Name+goneMark) != nil: // added again, in this version or an earlier one
		return known, nil
	case known != nil && !byName && known.ID != f.ID:
		return nil, &DriftError{Reason: fmt.Sprintf("has ID %d, but is stored under ID %d", f.ID, known.ID), Hint: "restore the field's original ID"}
	case known != nil:
		return known, nil
	case byName:
		old := s.renameCandidate(f, now, placed)
		if old == nil {
			return nil, nil
		}
		was := schema.QuoteName(old.Name)
		return nil, &DriftError{Reason: fmt.Sprintf("is added while %s is removed, so it could be a renamed field or a new one", was),
			Hint: fmt.Sprintf("to rename the field, keep the stored name %s (in Go with the tag `weir:\"%s\"`, in Rust with `#[weir(name = \"%[2]s\")]`); to replace the field, first apply a version without %[1]s, or give the new field an unused ID (in Go, `weir:\"%[3]s,%[4]d\"`)",
				was, old.Name, f.Name, unused)}
	case there == nil:
		return nil, nil
	case there.gone() || now.Named(there.Name) != nil || s.Named(there.Name+goneMark) != nil || !adoptable(there, f):
		was := schema.QuoteName(strings.TrimRight(there.Name, goneMark))
		return nil, &DriftError{Reason: fmt.Sprintf("has ID %d, which is already used by the stored field %s", f.ID, was), Hint: fmt.Sprintf("assign an unused ID, such as %d", unused)}
	}
	return there, nil // renamed: the explicit ID identifies the field
}

// renameCandidate returns a stored field that now removes and whose values the new field f could read, or nil.
// Positions are no evidence, because stored IDs stop matching them once a field has been inserted or moved.
func (s *Schema) renameCandidate(f *Field, now *Schema, placed []int) *Field {
	var found *Field
	for i := range s.Fields {
		old := &s.Fields[i]
		claimed := now.Field(old.ID) != nil && !slices.Contains(placed, old.ID) // by an explicit ID
		if old.gone() || claimed || now.Named(old.Name) != nil || !adoptable(old, f) {
			continue
		}
		if found == nil || old.ID == f.ID {
			found = old
		}
	}
	return found
}

func (f *Field) gone() bool { return strings.HasSuffix(f.Name, goneMark) }

// removed reports whether a field with the ID and the name of f has been removed.
func (s *Schema) removed(f *Field) bool {
	old := s.Field(f.ID)
	return old != nil && old.gone() && strings.TrimRight(old.Name, goneMark) == f.Name
}

// goneName returns a name for a removed field that neither schema uses. Several removed fields can have had the same name.
func goneName(f *Field, a, b *Schema) string {
	for name := f.Name + goneMark; len(name) <= schema.MaxNameBytes; name += goneMark {
		if a.Named(name) == nil && b.Named(name) == nil {
			return name
		}
	}
	return fmt.Sprintf("_%d%s", f.ID, goneMark)
}

// Named returns the field with that name, or nil.
func (s *Schema) Named(name string) *Field {
	for i := range s.Fields {
		if s.Fields[i].Name == name {
			return &s.Fields[i]
		}
	}
	return nil
}

// Live returns the schema without removed fields. Removed members of structs remain, because positions are their IDs.
func (s *Schema) Live() *Schema {
	return &Schema{Fields: slices.DeleteFunc(slices.Clone(s.Fields), func(f Field) bool { return f.gone() })}
}

// Shown formats a schema for display, without removed fields.
func Shown(text string) string {
	s, err := Parse(text)
	if err != nil {
		return text
	}
	s = s.Live()
	for i := range s.Fields {
		hideRemoved(&s.Fields[i].Type)
	}
	return s.String()
}
