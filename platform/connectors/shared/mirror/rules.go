package mirror

import (
	"maps"
	"slices"
)

// Rules are the parts of a table's definition that decide which rows it accepts. A destination that was created from the
// source's schema must follow them, but changing them requires no snapshot. A value is never modified.
type Rules struct {
	// Origin identifies the table. Signatures are comparable only within one origin.
	Origin string `json:"origin"`
	// Nullable are the names of the columns that accept NULL.
	Nullable []string `json:"nullable,omitempty"`
	// Constraints maps a signature of each check, unique, exclusion and foreign key constraint to its name.
	Constraints map[string]string `json:"constraints,omitempty"`
	// Labels are those of the enum columns in their order, by column name.
	Labels     map[string][]string `json:"labels,omitempty"`
	Partitions []Partition         `json:"partitions,omitempty"`
}

// Equal reports whether two values describe the same rules.
func (r *Rules) Equal(other *Rules) bool {
	return r.Origin == other.Origin && slices.Equal(r.Nullable, other.Nullable) && maps.Equal(r.Constraints, other.Constraints) &&
		maps.EqualFunc(r.Labels, other.Labels, slices.Equal) && slices.Equal(r.Partitions, other.Partitions)
}

// Partition is a partition at any level of a table.
type Partition struct {
	Name   string `json:"name"`
	Parent string `json:"parent"`
	Scheme string `json:"scheme"` // identifies the method and the key columns of the parent
	Bound  string `json:"bound"`  // in the source's dialect
}

func (e *entry) rulesEvent() Event { return Event{Action: Relax, Table: e.Table, Rules: e.Rules} }
