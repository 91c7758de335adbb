// Package problem provides user-facing errors with a message, a source position and a hint.
// Programs identify an error by the error that it wraps.
package problem

import (
	"errors"
	"fmt"
	"strings"
)

// Pos is a 1-based line and column. The zero value means no position.
type Pos struct{ Line, Column int }

func (p Pos) String() string { return fmt.Sprintf("line %d, column %d", p.Line, p.Column) }

// Problem is an error in a user's file or script.
type Problem struct {
	Pos     Pos
	Message string
	Hint    string // may be empty
}

func (p Problem) Error() string {
	text := p.Message
	if p.Pos.Line > 0 {
		text = p.Pos.String() + ": " + text
	}
	if p.Hint != "" {
		text += "; " + p.Hint
	}
	return text
}

// Refuse returns an error that wraps kind, whose text follows the message.
func Refuse(kind error, format string, args ...any) error {
	return fmt.Errorf("%w: %w", fmt.Errorf(format, args...), kind)
}

// Message returns the text of an error without the kind that Refuse has appended.
func Message(err error) string {
	for e := err; e != nil; e = errors.Unwrap(e) {
		if both, ok := e.(interface{ Unwrap() []error }); ok && len(both.Unwrap()) == 2 {
			return strings.TrimSuffix(err.Error(), ": "+both.Unwrap()[1].Error())
		}
	}
	return err.Error()
}

// hinted is an error with a suggested fix.
type hinted struct {
	error
	hint string
}

func (h *hinted) Unwrap() error { return h.error }

// Hint returns the suggested fix.
func (h *hinted) Hint() string { return h.hint }

// Hint attaches a suggested fix to an error. The hint is not part of the error's text.
func Hint(err error, text string, args ...any) error {
	return &hinted{err, fmt.Sprintf(text, args...)}
}

// HintOf returns the hint of the first error in the chain that has a Hint method.
func HintOf(err error) (hint string, ok bool) {
	var h interface{ Hint() string }
	if !errors.As(err, &h) {
		return "", false
	}
	return h.Hint(), true
}
