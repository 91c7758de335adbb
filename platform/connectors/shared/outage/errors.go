package outage

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/weirstream/weir/platform/record/connector"
)

// RestartError is a transient error that only a restart of the job can fix, so it is not retried here.
type RestartError string

func (e RestartError) Error() string { return string(e) }

func requiresRestart(err error) bool { return errors.As(err, new(RestartError)) }

// Unreachable wraps an error from dialing the server.
type Unreachable struct{ Err error }

func (u Unreachable) Error() string { return u.Err.Error() }

// Unwrap returns the dialer's error.
func (u Unreachable) Unwrap() error { return u.Err }

// Explain converts an error to a connector.Fault. The said function converts the server's own errors and returns nil
// for all others.
func Explain(err error, address string, said func(error) error) error {
	var known *connector.Fault
	if err == nil || errors.As(err, &known) || errors.Is(err, context.Canceled) || errors.Is(err, connector.ErrPermanent) || requiresRestart(err) {
		return err
	}
	var away Unreachable
	if errors.As(err, &away) {
		return &connector.Fault{Text: fmt.Sprintf("cannot connect to %s: %v", address, away.Err), Err: err}
	}
	if fault := said(err); fault != nil {
		return fault
	}
	text := fmt.Sprintf("connection to %s: %v", address, err)
	if errors.Is(err, os.ErrDeadlineExceeded) { // a server that expects TLS or another protocol sends nothing
		text += "; check the port, and whether the server expects TLS"
	}
	return &connector.Fault{Text: text, Err: err}
}
