package connector

import "sync"

// Scope holds the resources that connected sources share within one process and one attempt of their job. The first task of
// every stage runs in the same process, so a scope includes all of those sources that have one split.
type Scope struct {
	// Partial is set if some of the connected tasks run in other processes.
	Partial   bool
	resources sync.Map
}

// Resource is a value in a Scope.
type Resource interface{ Close() }

// Share returns the resource with a comparable key. If there is none, it stores and returns the given one.
func (s *Scope) Share(key any, initial Resource) Resource {
	shared, _ := s.resources.LoadOrStore(key, initial)
	return shared.(Resource)
}

// Close closes the resources, after the sources have been closed.
func (s *Scope) Close() {
	for _, r := range s.resources.Range {
		r.(Resource).Close()
	}
}
