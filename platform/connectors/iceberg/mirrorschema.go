package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

const (
	bindingProperty = "weir-mirror.columns"
	mirrorTagPrefix = "weir_before_"
)

// binding relates the columns of a source to the fields of a table. It is committed together with the schema.
type binding struct {
	Writer string      `json:"writer"` // column IDs are valid only within one mirror
	Owned  bool        `json:"owned,omitempty"`
	Fields map[int]int `json:"fields"` // by mirror.Column.ID
}

// alteration is a step that changes no rows.
type alteration struct {
	schema  *apache.Schema // can be nil
	binding *binding       // can be nil
	// tag protects the current snapshot from expiry. An upsert replaces whole rows, so a kept column alone preserves no values.
	tag bool
}

// migration computes the schema for a new definition.
type migration struct {
	alteration
	before   binding
	unused   []apache.NestedField // the current fields that no column has continued
	fields   []apache.NestedField
	lastID   int
	mirrored []int // the field IDs of before
}

func isEmptyTable(m *metadata) bool {
	current := m.CurrentSnapshot()
	return current == nil || summaryOf(current).Properties["total-records"] == "0"
}

// hasUnknownRows reports whether a table may have rows although it is not bound to this mirror.
func (s *mirrorStep) hasUnknownRows(m *metadata) bool {
	if isEmptyTable(m) {
		return false
	}
	var b binding
	if json.Unmarshal([]byte(m.Properties()[bindingProperty]), &b) != nil {
		return true
	}
	s.mirror.mu.Lock()
	defer s.mirror.mu.Unlock()
	return b.Writer != s.writer.String() && !slices.Contains(s.mirror.predecessors, b.Writer)
}

func (s *mirrorStep) migrate(ctx context.Context, m *metadata, to *mirror.Table) error {
	g := migration{unused: slices.Clone(m.CurrentSchema().Fields()), lastID: m.LastColumnID()}
	if err := json.Unmarshal([]byte(m.Properties()[bindingProperty]), &g.before); err != nil || g.before.Writer != s.writer.String() {
		if err := checkKey(m, to.Key); err != nil {
			return stopIfPermanent(err)
		}
		g.before, g.tag = binding{Owned: g.before.Owned || m.CurrentSnapshot() == nil}, true
	}
	g.binding, g.mirrored = &binding{s.writer.String(), g.before.Owned, map[int]int{}}, slices.Collect(maps.Values(g.before.Fields))
	for i, c := range to.Columns {
		f := g.fieldFor(c, &s.cfg.Schema.Fields[i].Type)
		g.fields, g.binding.Fields[c.ID] = append(g.fields, f), f.ID
	}
	identifiers, id := g.identifiers(to.Key), 0
	if err := g.retire(s.mirror.onDrop); err != nil {
		return err
	}
	for _, earlier := range m.Schemas() {
		id = max(id, earlier.ID+1)
	}
	g.schema = apache.NewSchemaWithIdentifiers(id, identifiers, g.fields...)
	return s.alter(ctx, m, g.alteration)
}

// fieldFor returns the existing field that can store a column, or else a new one.
func (g *migration) fieldFor(c mirror.Column, t *schema.Type) apache.NestedField {
	at := slices.IndexFunc(g.unused, func(f apache.NestedField) bool { return f.ID == g.before.Fields[c.ID] })
	if at < 0 && g.before.Fields == nil { // the first definition adopts the table's columns
		at = slices.IndexFunc(g.unused, func(f apache.NestedField) bool { return f.Name == c.Name })
	}
	if at >= 0 {
		f := g.unused[at]
		if f.Name, f.Required = c.Name, f.Required && !t.Nullable; promotes(typOf(f.Type), t) {
			f.Type = newType(t, new(int))
		}
		if _, _, err := fitType(t, &column{Type: typOf(f.Type)}, ""); err == nil {
			g.unused = slices.Delete(g.unused, at, at+1)
			return f
		}
	}
	f := newFields([]schema.Field{{Name: c.Name, Type: *t}}, &g.lastID)[0]
	f.Required = false // earlier files lack it
	return f
}

// identifiers returns the identifier fields for a key; see newSchema.
func (g *migration) identifiers(key []string) (ids []int) {
	columns := columnsOf(g.fields)
	for _, name := range key {
		c := columnNamed(columns, name)
		if !c.Required || c.Type.floating() {
			return []int{}
		}
		ids = append(ids, c.ID)
	}
	return ids
}

// retire applies on_drop to the fields that are not mirrored, and renames those whose names are taken.
func (g *migration) retire(policy string) error {
	for _, f := range g.unused {
		switch {
		case !slices.Contains(g.mirrored, f.ID):
		case policy == mirror.StopDropped:
			return tableErrorf("the source dropped column %s or changed it to an incompatible type, and on_drop is 'stop'; drop the destination's column or change on_drop, then resync the table", f.Name)
		case policy == mirror.DropDropped && g.before.Owned:
			continue
		default:
			g.tag = true
		}
		for slices.ContainsFunc(g.fields, func(other apache.NestedField) bool { return strings.EqualFold(other.Name, f.Name) }) {
			f.Name = fmt.Sprintf("%s_dropped_%d", f.Name, f.ID)
		}
		f.Required = false
		g.fields = append(g.fields, f)
	}
	return nil
}

// alter commits an alteration with the step's mark. After a conflict, the runtime publishes the transaction again.
func (s *mirrorStep) alter(ctx context.Context, m *metadata, a alteration) error {
	value, last := mark(s.number, time.Now()), readMark(m.Properties(), s.writer)
	if intact, err := s.contains(ctx, m, s.writer, last.checkpoint); err != nil {
		return err
	} else if intact && last.sequence != 0 { // the step adds no snapshot
		value = fmt.Sprint(value, " ", last.sequence)
	}
	properties := apache.Properties{markPrefix + s.writer.String(): value}
	c := table.TableCommit{Requirements: []table.Requirement{table.AssertTableUUID(m.TableUUID()), table.AssertRefSnapshotID(table.MainBranch, m.currentID()),
		table.AssertCurrentSchemaID(m.CurrentSchema().ID), table.AssertLastAssignedFieldID(m.LastColumnID())}}
	if a.binding != nil {
		text, err := json.Marshal(a.binding)
		if err != nil {
			return err
		}
		properties[bindingProperty] = string(text)
	}
	if a.schema != nil {
		// A catalog does not add a schema that equals an earlier one, so lastAdded would not refer to it.
		if at := slices.IndexFunc(m.Schemas(), a.schema.Equals); at < 0 {
			c.Updates = append(c.Updates, table.NewAddSchemaUpdate(a.schema), table.NewSetCurrentSchemaUpdate(lastAdded))
		} else if id := m.Schemas()[at].ID; id != m.CurrentSchema().ID {
			c.Updates = append(c.Updates, table.NewSetCurrentSchemaUpdate(id))
		}
	}
	if current := m.CurrentSnapshot(); a.tag && current != nil {
		c.Updates = append(c.Updates, table.NewSetSnapshotRefUpdate(fmt.Sprint(mirrorTagPrefix, current.SequenceNumber+1), current.SnapshotID, table.TagRef, 0, 0, 0))
	}
	c.Updates = append(c.Updates, table.NewSetPropertiesUpdate(properties))
	if err := s.catalog.commit(ctx, m, c); err != nil {
		return stopIfPermanent(err)
	}
	return failpoint.Hit(failpoint.SinkAckLost)
}
