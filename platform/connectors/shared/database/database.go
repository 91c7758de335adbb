// Package database contains the code that database connectors share: table names, user-facing errors, retries, text
// decoding, exactly-once sinks and scans in key order. It must not depend on any specific database.
package database

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/record/connector"
)

// The retry timeout and backoff.
const (
	// Patience is how long an outage is retried before the job restarts and its status reports the cause.
	Patience    = time.Minute
	FirstRetry  = 50 * time.Millisecond
	LongestWait = 2 * time.Second
)

// outagePolicy schedules retries so that the last one starts within Patience.
var outagePolicy = backoff.Policy{Initial: FirstRetry, Max: LongestWait, Timeout: Patience - LongestWait}

// Fault is a database error with a user-facing message.
type Fault struct {
	Text string
	Err  error
	// Permanent is set if only a change to the options or the database can fix the error.
	Permanent bool
}

func (f *Fault) Error() string { return f.Text }

// Unwrap returns the underlying error.
func (f *Fault) Unwrap() error { return f.Err }

// Is reports a permanent fault as connector.ErrPermanent.
func (f *Fault) Is(target error) bool { return f.Permanent && target == connector.ErrPermanent }

// Permanent returns a permanent Fault.
func Permanent(err error, format string, args ...any) error {
	return &Fault{Text: fmt.Sprintf(format, args...), Err: err, Permanent: true}
}

// Unrecoverable marks a data loss as permanent.
func Unrecoverable(lost *connector.DataLost) error { return unrecoverable{lost} }

type unrecoverable struct{ *connector.DataLost }

func (u unrecoverable) Unwrap() error { return u.DataLost }

// Is reports the loss as connector.ErrPermanent.
func (unrecoverable) Is(target error) bool { return target == connector.ErrPermanent }

// Unreachable wraps an error from dialing the server.
type Unreachable struct{ Err error }

func (u Unreachable) Error() string { return u.Err.Error() }

// Unwrap returns the dialer's error.
func (u Unreachable) Unwrap() error { return u.Err }

// Explain converts an error to a Fault. The said function converts the server's own errors and returns nil for all
// others.
func Explain(err error, address string, said func(error) error) error {
	var known *Fault
	if err == nil || errors.As(err, &known) || errors.Is(err, context.Canceled) || errors.Is(err, connector.ErrPermanent) || errors.Is(err, ErrSnapshotLost) {
		return err
	}
	var away Unreachable
	if errors.As(err, &away) {
		return &Fault{Text: fmt.Sprintf("cannot connect to %s: %v", address, away.Err), Err: err}
	}
	if fault := said(err); fault != nil {
		return fault
	}
	text := fmt.Sprintf("connection to %s: %v", address, err)
	if errors.Is(err, os.ErrDeadlineExceeded) { // a server that expects TLS or another protocol sends nothing
		text += "; check the port, and whether the server expects TLS"
	}
	return &Fault{Text: text, Err: err}
}

// Persist retries try until it succeeds, fails permanently, or has failed for Patience. Interactive callers
// (connector.Caller.Once) get a single attempt.
func Persist(ctx context.Context, log *slog.Logger, what string, try func() error) error {
	retry := outagePolicy.Start()
	for failed := false; ; failed = true {
		err := try()
		if err == nil && failed {
			connector.ReportRetry(ctx, "")
		}
		if err == nil || ctx.Err() != nil || !retriable(ctx, err) || retry.Expired() {
			return err
		}
		wait := retry.Next()
		connector.ReportRetry(ctx, err.Error())
		log.Warn("database operation failed; retrying", "to", what, "in", wait, "error", err)
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

func retriable(ctx context.Context, err error) bool {
	return connector.ClassOf(err) == connector.Transient && !connector.CallerOf(ctx).Once && !errors.Is(err, ErrSnapshotLost)
}

// ReadRetry tracks the consecutive failures of a reader.
type ReadRetry struct {
	failing bool
	retry   backoff.Backoff
	told    context.Context // the context to which the failure was reported
}

// Over records a success.
func (t *ReadRetry) Over() {
	if t.told != nil {
		connector.ReportRetry(t.told, "")
	}
	*t = ReadRetry{}
}

// Wait backs off after a failure. It returns an error if the reader should give up.
func (t *ReadRetry) Wait(ctx context.Context, log *slog.Logger, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !t.failing {
		t.failing, t.retry = true, outagePolicy.Start()
		log.Warn("failed to read from the database", "of", what, "error", err)
	}
	if !retriable(ctx, err) || t.retry.Expired() {
		return err
	}
	t.told = ctx
	connector.ReportRetry(ctx, err.Error())
	if !backoff.Sleep(ctx, t.retry.Next()) {
		return ctx.Err()
	}
	return nil
}

// Short shortens a name to a maximum length in bytes, using a hash to keep it unique.
func Short(name string, most int) string {
	if len(name) <= most {
		return name
	}
	digest := sha256.Sum256([]byte(name))
	return strings.ToValidUTF8(name[:most-9], "") + "_" + hex.EncodeToString(digest[:4])
}
