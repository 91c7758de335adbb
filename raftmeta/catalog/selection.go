package catalog

import "iter"

// ChangedPipelines yields the UIDs of the pipelines that were created, changed or deleted since an earlier state, which can
// be nil. A UID can repeat. An empty namespace means all. The cost depends on the number of changes, unless one of the
// states was restored from an image in between.
func (s *State) ChangedPipelines(since *State, namespace string) iter.Seq[string] {
	var earlier tree[*Pipeline]
	if since != nil {
		earlier = since.names
	}
	return func(yield func(string) bool) {
		diff(earlier.root, s.names.root, prefix(namespace), func(_ string, before, after *Pipeline) bool {
			replaced := before != nil && (after == nil || after.UID != before.UID)
			return (!replaced || yield(before.UID)) && (after == nil || yield(after.UID))
		})
	}
}

// TopicsChanged reports whether a topic may have been created, changed or deleted since an earlier state.
func (s *State) TopicsChanged(since *State) bool { return s.topics.root != since.topics.root }

// Selection tracks the pipelines that satisfy a condition, so that periodic work does not visit the others. The zero value
// is ready for use. It is not safe for concurrent use.
type Selection struct {
	all, selected tree[*Pipeline]
}

// Update yields the pipelines of a state that satisfy the condition, by name. It evaluates the condition only for pipelines
// that have changed since the last call, so the condition must be the same in every call and depend only on its argument.
func (s *Selection) Update(state *State, condition func(*Pipeline) bool) iter.Seq[*Pipeline] {
	diff(s.all.root, state.names.root, "", func(key string, _, p *Pipeline) bool {
		if p != nil && condition(p) {
			s.selected = s.selected.with(key, p)
		} else {
			s.selected = s.selected.without(key)
		}
		return true
	})
	s.all = state.names
	return values(s.selected, "")
}
