package mirror

import (
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// The destination keeps a dropped table or column, so it must first receive the changes that the log still has for it. Such a
// table stays in the log with its stored definition until it is drained. Only then does the reader announce the drop.

// Drain describes what has become of a table that is read with its stored definition.
type Drain struct {
	// Names has the current name of each column, or "" if the destination may stop writing it. It is nil if the table is gone.
	Names []string
}

// canDrain reports whether the log may still have changes for the stored definition of a table.
func (r *reader) canDrain(e *entry) bool {
	return r.logAt != nil && e.active() && e.At != nil && !e.newRequest && r.options.selects(e.Table.Name) && (!e.Draining || !r.endsDrains)
}

// drainBefore returns the drain that must precede a new definition, or nil if the snapshot of that definition replaces all
// values in the destination.
func (e *entry) drainBefore(found *Found) *Drain {
	old := e.Table.Columns
	names, key := make([]string, len(old)), make([]string, len(found.Key))
	for i, c := range found.Columns {
		at := e.predecessor(found, i)
		if at >= 0 && c.Native == old[at].Native {
			names[at] = c.Name
		}
		if part := slices.Index(found.Key, c.Name); at >= 0 && part >= 0 {
			key[part] = old[at].Name
		}
	}
	keepsValues := slices.Equal(key, e.Table.Key)
	for i, name := range names {
		keepsValues = keepsValues && (name != "" || old[i].Generation != "")
	}
	// The WAL does not distinguish a table's last column from one that replaces it with the same name and type.
	ambiguous := found.Origin != "" && found.Origin == e.Origin && slices.Contains(names, "") && len(found.Columns) >= len(old) &&
		slices.EqualFunc(old, found.Columns[:len(old)], func(a, b Column) bool { return a.Name == b.Name && a.Native == b.Native })
	switch {
	case keepsValues, ambiguous, found.Problem != "":
		return nil
	case found.Origin != e.Origin:
		return &Drain{}
	}
	return &Drain{Names: names}
}

// setDrains records the tables that are draining. A table whose drain has ended requires a snapshot, even if its definition
// has been changed back.
func (r *reader) setDrains(drains map[*entry]*Drain) {
	for i := range r.tables.Tables {
		e := &r.tables.Tables[i]
		if e.drain = drains[e]; e.Draining && e.drain == nil {
			e.At = nil
		}
		e.Draining = e.drain != nil
	}
	r.endsDrains = false
}

// drained reports whether tables are draining, and all their changes have been delivered.
func (r *reader) drained() bool {
	if !slices.ContainsFunc(r.active, func(e *entry) bool { return e.Draining }) {
		return false
	}
	for i, s := range r.delivered.Status() {
		if r.active[i].Draining && s.Phase != connector.TableResyncing {
			return false
		}
	}
	return true
}
