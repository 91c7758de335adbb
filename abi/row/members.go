package row

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// A struct is encoded as a row whose field IDs are the positions of its members. In a storage schema, members therefore
// never move: a removed member keeps its position, and a new one is appended.

// memberSchema returns the schema of the row that encodes a struct.
func memberSchema(t *schema.Type) *Schema {
	s := &Schema{}
	for i, m := range t.Fields {
		s.Fields = append(s.Fields, Field{ID: i + 1, Name: m.Name, Type: m.Type})
	}
	return s
}

// adoptType is Adopt for the type of a field. The reason of its error continues the field's name.
func adoptType(stored, now *schema.Type, at place) (schema.Type, *DriftError) {
	out := *now
	switch {
	case stored.Kind != now.Kind:
	case now.Kind == schema.Struct:
		return adoptMembers(stored, now)
	case now.Kind == schema.List, now.Kind == schema.Map && stored.Key.Equal(now.Key):
		elem, drift := adoptType(stored.Elem, now.Elem, bare)
		out.Elem = &elem
		return out, drift
	}
	if reason := readable(stored, now, at); reason != "" {
		return out, &DriftError{Reason: "changes its type: " + reason, Hint: "keep the original type, or store the new value in a field with a different name"}
	}
	return out, nil
}

func adoptable(stored, now *Field) bool {
	_, drift := adoptType(&stored.Type, &now.Type, tagged)
	return drift == nil
}

func adoptMembers(stored, now *schema.Type) (schema.Type, *DriftError) {
	out, before, after := *now, memberSchema(stored), memberSchema(now)
	out.Fields = slices.Clone(stored.Fields)
	var placed []int
	for _, m := range after.Fields {
		placed = append(placed, m.ID)
	}
	for i, m := range after.Fields {
		var drift *DriftError
		if known := before.Named(m.Name); known != nil {
			out.Fields[known.ID-1].Type, drift = adoptType(&known.Type, &m.Type, tagged)
		} else if old := before.renameCandidate(&m, after, placed); old == nil || before.Named(m.Name+goneMark) != nil {
			out.Fields = append(out.Fields, now.Fields[i])
		} else {
			was := schema.QuoteName(old.Name)
			drift = &DriftError{Reason: fmt.Sprintf("is added while %s is removed, so it could be a renamed member or a new one", was),
				Hint: fmt.Sprintf("to rename the member, keep the stored name %s; to replace it, first apply a version without %[1]s", was)}
		}
		if drift != nil {
			drift.Reason = "has a member " + schema.QuoteName(m.Name) + " that " + drift.Reason
			return out, drift
		}
	}
	for i, m := range before.Fields {
		if !m.gone() && after.Named(m.Name) == nil {
			out.Fields[i].Name = goneName(&m, before, after)
		}
	}
	return out, nil
}

func goneMember(m schema.Field) bool { return strings.HasSuffix(m.Name, goneMark) }

// hideRemoved deletes the removed members at any depth of a type, which can then no longer decode values.
func hideRemoved(t *schema.Type) {
	if t.Elem != nil {
		hideRemoved(t.Elem)
	}
	t.Fields = slices.DeleteFunc(t.Fields, goneMember)
	for i := range t.Fields {
		hideRemoved(&t.Fields[i].Type)
	}
}
