// Package panics converts panics into errors. A goroutine that processes a user's query or data uses it, so that a bug
// fails one request or job instead of the process and every other tenant.
package panics

import (
	"fmt"
	"runtime/debug"
)

// Error is a recovered panic.
type Error struct {
	Value any
	Stack []byte
}

// New returns the error for a recovered value. Call it in the deferred function, where the stack still shows the panic.
func New(value any) *Error { return &Error{Value: value, Stack: debug.Stack()} }

func (e *Error) Error() string { return fmt.Sprintf("panic: %v\n%s", e.Value, e.Stack) }

// Catch returns the result of f, or an *Error if f panics.
func Catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = New(value)
		}
	}()
	return f()
}
