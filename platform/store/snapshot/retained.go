package snapshot

import (
	"fmt"
	"slices"
)

// separateOutputAt is the number of changed entries from which a part stores retained output in an object of its own.
// Otherwise, the output would keep large segments from being deleted after their compaction.
const separateOutputAt = 4096

// addsRetained reports whether a snapshot contains new retained output.
func (s *OperatorSnapshot) addsRetained() bool {
	return slices.ContainsFunc(s.Items, func(it Item) bool { return it.Kind == KindRetained && len(it.Data) > 0 })
}

func separatesOutput(snaps []OperatorSnapshot) bool {
	entries, retains := 0, false
	for i := range snaps {
		if retains = retains || snaps[i].addsRetained(); snaps[i].Keyed != nil {
			entries += snaps[i].Keyed.Len()
		}
	}
	return retains && entries >= separateOutputAt
}

type retainedKey struct{ operator, key string }

// retained returns the items of retained output. m can be nil.
func (m *Manifest) retained() (items map[retainedKey]*ItemRef) {
	if m == nil {
		return nil
	}
	for _, o := range m.Operators {
		for _, t := range o.Tasks {
			for i := range t.Items {
				if item := &t.Items[i]; item.Kind == KindRetained {
					if items == nil {
						items = map[retainedKey]*ItemRef{}
					}
					items[retainedKey{o.Operator, item.Key}] = item
				}
			}
		}
	}
	return items
}

func (it *ItemRef) carriedChunks() []Chunk {
	chunks := slices.Clone(it.Chunks)
	for i := range chunks {
		chunks[i].Extent = chunks[i].carried()
	}
	return chunks
}

// carryRetained fills in the retained output that tasks have only named.
func (m *Manifest) carryRetained(prev *Manifest) error {
	stored := prev.retained()
	for key, item := range m.retained() {
		if len(item.Chunks) > 0 {
			continue
		}
		if stored[key] == nil {
			return fmt.Errorf("operator %s: the previous checkpoint does not contain the output %s", key.operator, key.key)
		}
		item.Chunks = stored[key].carriedChunks()
	}
	return nil
}

// RetainsLogged reports whether any retained output is in the checkpoint log.
func (m *Manifest) RetainsLogged() bool {
	for _, item := range m.retained() {
		if slices.ContainsFunc(item.Chunks, Chunk.logged) {
			return true
		}
	}
	return false
}

// UseFolded makes a new manifest refer to the copies of retained output in the pipeline's durable checkpoint, so that the
// checkpoint log can be trimmed. Later folds keep those copies, because each uses the previous one as its base.
func (m *Manifest) UseFolded(durable *Manifest) {
	copies := durable.retained()
	for key, item := range m.retained() {
		if c := copies[key]; c != nil && slices.EqualFunc(c.Chunks, item.Chunks, func(a, b Chunk) bool { return a.same(b.Extent) }) {
			item.Chunks = c.carriedChunks()
		}
	}
}
