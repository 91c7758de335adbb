package jobgraph

// NetChanges makes an operator receive only the net changes of each checkpoint on its only input.
type NetChanges struct {
	// Keyed is set if Key has one row at a time, whose changes arrive in order. Key is empty for a result of at most one
	// row. If Keyed is not set, equal rows are counted.
	Keyed bool     `json:"keyed,omitempty"`
	Key   []string `json:"key,omitempty"`
	// Upsert omits the old row of an update.
	Upsert bool `json:"upsert,omitempty"`
	// Inexact is set if the retractions do not prove what the destination contains, as with a TTL. The last change of each
	// key is then always passed on.
	Inexact bool `json:"inexact,omitempty"`
}
