package connector

import (
	"sync"
)

// QueryScope holds the resources that the sources of one ad hoc query share. All tasks of a query run in one process.
type QueryScope struct {
	resources sync.Map
	warnings  sync.Map // the value is true once the warning has been taken
}

// Warn records a warning about the query's result, unless it is a repetition.
func (s *QueryScope) Warn(text string) { s.warnings.LoadOrStore(text, false) }

// TakeWarnings returns the warnings since the previous call.
func (s *QueryScope) TakeWarnings() (texts []string) {
	for text := range s.warnings.Range {
		if s.warnings.CompareAndSwap(text, false, true) {
			texts = append(texts, text.(string))
		}
	}
	return texts
}

// Resource is a value in a QueryScope.
type Resource interface{ Close() }

// Share returns the resource with a comparable key. If there is none, it stores and returns the given one.
func (s *QueryScope) Share(key any, initial Resource) Resource {
	shared, _ := s.resources.LoadOrStore(key, initial)
	return shared.(Resource)
}

// Close closes the resources, after the query's sources have been closed.
func (s *QueryScope) Close() {
	for _, r := range s.resources.Range {
		r.(Resource).Close()
	}
}
