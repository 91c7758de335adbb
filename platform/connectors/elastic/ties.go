package elastic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
)

// tie is the position of a scan between documents with equal keys. The server can only continue after a key, so the scan
// continues after the preceding key and skips the documents that it has read.
type tie struct {
	After []json.RawMessage `json:"after"`
	Key   []json.RawMessage `json:"key"`
	Name  string            `json:"document"` // of the last document that was read
}

func (d *document) name() string { return d.Index + "/" + d.ID }

// covers reports whether a document was read before the position.
func (t *tie) covers(d *document) bool {
	return t != nil && sameKey(d.Sort, t.Key) && d.name() <= t.Name
}

// sortTies orders documents with equal keys by name, because replicas can return them in different orders.
func sortTies(page []document) {
	for from, to := 0, 0; from < len(page); from = to {
		for to < len(page) && sameKey(page[from].Sort, page[to].Sort) {
			to++
		}
		slices.SortFunc(page[from:to], func(a, b document) int { return cmp.Compare(a.name(), b.name()) })
	}
}

// encode returns the text that replaces the first value of the key in a position.
func (t *tie) encode() ([]byte, error) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // keys are compared as the server spells them
	err := e.Encode(t)
	return bytes.TrimSpace(text.Bytes()), err
}
