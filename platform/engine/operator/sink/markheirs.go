package sink

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Marks describe a destination, whereas a sink's ID is only its name. After an edit, marks therefore pass to the sink
// that now writes to that destination. They keep their writer IDs, like the marks of writers that a rescale has retired.
//
// The key of an item with marks is TASK/CONNECTOR/FINGERPRINT, so its heirs can be determined without reading it.

func (c *Config) fingerprint() uint64 {
	return xxhash.Sum64String(c.Connector + "\n" + string(c.Options))
}

// destinationKey returns the part of an item's key that follows the task.
func (c *Config) destinationKey() string { return fmt.Sprintf("%s/%x", c.Connector, c.fingerprint()) }

// MarkHeirs assigns the marks of a checkpoint to the sinks of a job graph.
type MarkHeirs struct{ sinks []markHeir }

type markHeir struct {
	id, connector, destination string
	exactlyOnce                bool
	added                      bool // the checkpoint has no marks under its ID
}

// NewMarkHeirs returns the assignment for a graph that is restored from a checkpoint.
func NewMarkHeirs(g *jobgraph.Graph, m *snapshot.Manifest) MarkHeirs {
	var h MarkHeirs
	for _, o := range g.Operators() {
		var c Config
		if o.Kind == Kind && json.Unmarshal(o.Config, &c) == nil {
			h.sinks = append(h.sinks, markHeir{o.ID, c.Connector, c.destinationKey(), c.Guarantee != connector.AtLeastOnce, len(m.Items(o.ID, snapshot.KindMarks)) == 0})
		}
	}
	return h
}

// Inherits reports whether a sink receives an item with published marks, which the sink named owner has stored.
func (h MarkHeirs) Inherits(sink, owner, key string) bool {
	_, destination, _ := strings.Cut(key, "/")
	for _, matches := range []func(markHeir) bool{
		func(s markHeir) bool { return s.id == owner && s.destination == destination }, // unchanged
		func(s markHeir) bool { return s.exactlyOnce && s.destination == destination }, // renamed
		func(s markHeir) bool { return s.id == owner },                                 // other options
		// Renamed, and with other options. If the destination is another one, markTracker.excuse drops the marks.
		func(s markHeir) bool {
			return s.exactlyOnce && s.added && strings.HasPrefix(destination, s.connector+"/")
		},
	} {
		if slices.ContainsFunc(h.sinks, matches) {
			return slices.ContainsFunc(h.sinks, func(s markHeir) bool { return s.id == sink && matches(s) })
		}
	}
	return false
}
