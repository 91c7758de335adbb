package connectortest

import (
	"os"
	"sync"
	"testing"
)

// Real is a server that all tests in a process share. It is started on first use.
type Real[T any] struct {
	Create func() (server T, why string) // the string explains why the server is unavailable
	End    func(T)

	once   sync.Once
	server T
	broken string
	made   bool
}

// Shared returns the server. If it cannot be started, the test is skipped, or fails if CI is set.
func (r *Real[T]) Shared(t testing.TB) T {
	t.Helper()
	r.once.Do(func() {
		r.server, r.broken = r.Create()
		r.made = r.broken == ""
	})
	if r.broken != "" && os.Getenv("CI") != "" {
		t.Fatal(r.broken)
	}
	if r.broken != "" {
		t.Skip(r.broken)
	}
	return r.server
}

// Stop stops the server if it was started. Call it from TestMain.
func (r *Real[T]) Stop() {
	if r.made {
		r.End(r.server)
	}
}
