package mirror

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// MaxTables is the number of tables in one mirror.
	MaxTables = 10_000
	// maxAbsentTables bounds the dropped and excluded tables whose column IDs are remembered.
	maxAbsentTables = 1000
)

// tableSet is what a mirror's source has stored about its tables. A value is not modified once a fetch refers to it.
type tableSet struct {
	Destination string  `json:"destination,omitempty"` // see DestinationField
	LastID      int     `json:"last_id"`               // of a column
	Tables      []entry `json:"tables"`                // in the order of their discovery
}

type entry struct {
	Table       *Table   `json:"table"`
	Fingerprint string   `json:"fingerprint,omitempty"`
	Origin      string   `json:"origin,omitempty"`
	Numbers     []int    `json:"numbers,omitempty"`
	Parents     []string `json:"parents,omitempty"`
	Rules       *Rules   `json:"rules,omitempty"`

	Absent bool `json:"absent,omitempty"` // dropped or excluded
	// Stale is the reason why the table has stopped. It is tried again after a resync request that is newer than Requested, and
	// unless Lost is set, also after a change of its definition.
	Stale     string `json:"stale,omitempty"`
	Lost      bool   `json:"lost,omitempty"`
	Requested int64  `json:"requested,omitempty"`
	// At is the table's part of the position. It is nil if the table requires a snapshot.
	At json.RawMessage `json:"at,omitempty"`
	// Draining is set if Table has yet to receive its last changes.
	Draining bool `json:"draining,omitempty"`

	drain       *Drain // accompanies Draining after a reconciliation
	staleParent string
	newRules    bool // no event has contained Rules yet
	newRequest  bool // the log has not been opened with Requested yet
}

func (e *entry) active() bool { return !e.Absent && e.Stale == "" && e.staleParent == "" }

// withPositions returns a copy in which the active tables have the given positions.
func (s *tableSet) withPositions(positions []connector.Position) *tableSet {
	out := &tableSet{Destination: s.Destination, LastID: s.LastID, Tables: slices.Clone(s.Tables)}
	for i := range out.Tables {
		if e := &out.Tables[i]; e.active() && len(positions) > 0 {
			e.At, positions = json.RawMessage(positions[0]), positions[1:]
		}
	}
	return out
}

// moveTo schedules snapshots of all tables if the destination has changed.
func (s *tableSet) moveTo(destination string) {
	for i := 0; s.Destination != destination && i < len(s.Tables); i++ {
		s.Tables[i].At = nil
	}
	s.Destination = destination
}

func (s *tableSet) byName() map[string]*entry {
	out := make(map[string]*entry, len(s.Tables))
	for i := range s.Tables {
		out[s.Tables[i].Table.Name] = &s.Tables[i]
	}
	return out
}

// include adds an entry for each new name, and forgets the oldest absent tables beyond their limit.
func (s *tableSet) include(listed map[string]string) {
	known, excess := s.byName(), len(s.Tables)-len(listed)-maxAbsentTables
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if known[name] == nil {
			s.Tables = append(s.Tables, entry{Table: &Table{Name: name}, Absent: true})
		}
	}
	s.Tables = slices.DeleteFunc(s.Tables, func(e entry) bool {
		if !e.Absent || listed[e.Table.Name] != "" {
			return false
		}
		excess--
		return excess >= 0
	})
}

// define gives a table its current definition. Columns keep their IDs through renames.
func (s *tableSet) define(e *entry, found *Found) {
	if e.Absent, e.Parents = false, found.Parents; e.Lost {
		return
	}
	if e.Stale = found.Problem; e.Stale != "" {
		return
	}
	table := found.Table
	for i := range table.Columns {
		if at := e.predecessor(found, i); at >= 0 {
			table.Columns[i].ID = e.Table.Columns[at].ID
		} else {
			s.LastID++
			table.Columns[i].ID = s.LastID
		}
	}
	if found.Origin != e.Origin || !slices.Equal(table.Columns, e.Table.Columns) || !slices.Equal(table.Key, e.Table.Key) {
		e.At = nil
	}
	e.Table, e.Origin, e.Numbers = &table, found.Origin, found.Numbers
	e.Rules, e.newRules = found.Rules, true
}

// predecessor returns the index that a column had in the stored definition, or -1.
func (e *entry) predecessor(found *Found, column int) int {
	if found.Origin != "" && found.Origin == e.Origin {
		return slices.Index(e.Numbers, found.Numbers[column])
	}
	return slices.IndexFunc(e.Table.Columns, func(c Column) bool {
		if name, renamed := found.Renamed[c.Name]; renamed {
			c.Name = name
		}
		return c.Name == found.Columns[column].Name
	})
}

// stopChildren stops the tables that reference a stale table, directly or not, and discards the positions of all stopped tables.
func (s *tableSet) stopChildren() {
	children := map[string][]*entry{}
	var stopped []*entry
	for i := range s.Tables {
		e := &s.Tables[i]
		for _, parent := range e.Parents {
			children[parent] = append(children[parent], e)
		}
		if e.staleParent = ""; e.Stale != "" && !e.Absent {
			stopped = append(stopped, e)
		}
	}
	for ; len(stopped) > 0; stopped = stopped[1:] {
		parent := stopped[0]
		parent.At = nil
		for _, child := range children[parent.Table.Name] {
			if child.active() {
				child.staleParent, stopped = cmp.Or(parent.staleParent, parent.Table.Name), append(stopped, child)
			}
		}
	}
}

// status combines the status of the active tables with that of the stopped ones.
func (s *tableSet) status(active []connector.TableStatus) (all []connector.TableStatus) {
	for i := range s.Tables {
		e := &s.Tables[i]
		status := connector.TableStatus{Phase: connector.TableStale, Detail: e.Stale, Requested: e.Requested}
		switch {
		case e.Absent:
			continue
		case e.active():
			status, active = active[0], active[1:]
		case e.Stale == "":
			status.Detail = "it references table " + e.staleParent + ", which is stale"
		}
		status.Name = e.Table.Name
		all = append(all, status)
	}
	return all
}
