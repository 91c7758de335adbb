// Package database has what connectors to databases have in common: names of tables, errors in
// the words of whoever wrote the options, trying again, values as texts, rows that are written
// once, and tables that are read in the order of their key. It must not know any database.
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

// Limits of trying again.
const (
	// Patience is how long a server may be away before the job hears of it. It restarts then,
	// which tries on, and its status says why.
	Patience    = time.Minute
	FirstRetry  = 50 * time.Millisecond
	LongestWait = 2 * time.Second
)

// outagePolicy schedules retries so that the last one starts within Patience.
var outagePolicy = backoff.Policy{Initial: FirstRetry, Max: LongestWait, Timeout: Patience - LongestWait}

// Fault is an error of a server in words for whoever wrote the options.
type Fault struct {
	Text string
	Err  error
	// Lasting: only other options, or somebody in the database, can mend it.
	Lasting bool
}

func (f *Fault) Error() string { return f.Text }

// Unwrap gives what the server said.
func (f *Fault) Unwrap() error { return f.Err }

// Is tells whoever decides about restarts that another one does not help.
func (f *Fault) Is(target error) bool { return f.Lasting && target == connector.ErrPermanent }

// Lasting is a fault that trying again does not mend.
func Lasting(err error, format string, args ...any) error {
	return &Fault{Text: fmt.Sprintf(format, args...), Err: err, Lasting: true}
}

// Unrecoverable is a loss of data that trying again does not bring back.
func Unrecoverable(lost *connector.DataLost) error { return unrecoverable{lost} }

type unrecoverable struct{ *connector.DataLost }

func (u unrecoverable) Unwrap() error { return u.DataLost }

// Is makes it a permanent failure.
func (unrecoverable) Is(target error) bool { return target == connector.ErrPermanent }

// Unreachable is why there is no connection at all.
type Unreachable struct{ Err error }

func (u Unreachable) Error() string { return u.Err.Error() }

// Unwrap gives what whoever dialled said.
func (u Unreachable) Unwrap() error { return u.Err }

// Explain says what an error means to whoever wrote the options. Said does so for those that come
// from the server; nil: the error is none of them.
func Explain(err error, address string, said func(error) error) error {
	var known *Fault
	if err == nil || errors.As(err, &known) || errors.Is(err, context.Canceled) || errors.Is(err, connector.ErrPermanent) {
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
	if errors.Is(err, os.ErrDeadlineExceeded) { // as whoever listens for TLS, or for something else, does not say a word
		text += "; check the port, and whether the server expects TLS"
	}
	return &Fault{Text: text, Err: err}
}

// Persist tries until it succeeds, trying again does not help, or the server was away for too long;
// and once where somebody waits to hear what is wrong.
func Persist(ctx context.Context, log *slog.Logger, what string, try func() error) error {
	retry := outagePolicy.Start()
	for failed := false; ; failed = true {
		err := try()
		if err == nil && failed {
			connector.Tell(ctx, "")
		}
		if err == nil || ctx.Err() != nil || connector.WhoOf(ctx).Once || connector.ClassOf(err) != connector.Transient || retry.Expired() {
			return err
		}
		wait := retry.Next()
		connector.Tell(ctx, err.Error())
		log.Warn("database operation failed; retrying", "to", what, "in", wait, "error", err)
		if !backoff.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

// Trouble is since when a reader has failed.
type Trouble struct {
	failing bool
	retry   backoff.Backoff
	told    context.Context // where the failure was told
}

// Over notes that it has succeeded.
func (t *Trouble) Over() {
	if t.told != nil {
		connector.Tell(t.told, "")
	}
	*t = Trouble{}
}

// Wait waits until it is time to go on after a failure. An error says that there is no use in it.
func (t *Trouble) Wait(ctx context.Context, log *slog.Logger, what string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !t.failing {
		t.failing, t.retry = true, outagePolicy.Start()
		log.Warn("reading from the database failed", "of", what, "error", err)
	}
	if connector.ClassOf(err) != connector.Transient || connector.WhoOf(ctx).Once || t.retry.Expired() {
		return err
	}
	t.told = ctx
	connector.Tell(ctx, err.Error())
	if !backoff.Sleep(ctx, t.retry.Next()) {
		return ctx.Err()
	}
	return nil
}

// Short gives a name that has at most so many bytes.
func Short(name string, most int) string {
	if len(name) <= most {
		return name
	}
	digest := sha256.Sum256([]byte(name))
	return strings.ToValidUTF8(name[:most-9], "") + "_" + hex.EncodeToString(digest[:4])
}
