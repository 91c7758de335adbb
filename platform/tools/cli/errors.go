package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
)

// failure is an error as a person gets it: what happened, what to do next.
type failure struct {
	exit int
	text string
	hint string
	err  error
}

func (f *failure) Error() string { return f.text }
func (f *failure) Unwrap() error { return f.err }

func (f *failure) print(w io.Writer, colours bool) {
	if f.text == "" {
		return // the command has said it already
	}
	p := paint(colours)
	fmt.Fprintf(w, "%s %s\n", p.red("error:"), f.text)
	if f.hint != "" {
		fmt.Fprintf(w, "%s %s\n", p.bold("hint: "), f.hint)
	}
}

// as gives the failure another exit code.
func (f *failure) as(exit int) error {
	f.exit = exit
	return f
}

// fail makes an error with an exit code and a hint.
func fail(exit int, err error, hint string, args ...any) error {
	return &failure{exit: exit, text: err.Error(), hint: fmt.Sprintf(hint, args...), err: err}
}

func usageError(err error, hint string, args ...any) error {
	return fail(ExitUsage, err, hint, args...)
}

// said ends a command with a code after it has explained itself on its own.
func said(exit int) error { return &failure{exit: exit} }

// explain finds exit code and hint of any error. It is the one place that maps
// Connect codes to exit codes.
func explain(err error) *failure {
	var f *failure
	if errors.As(err, &f) {
		return f
	}
	var wire *connect.Error
	if errors.As(err, &wire) {
		return explainWire(err, wire)
	}
	f = &failure{exit: ExitFailure, text: err.Error(), err: err}
	switch hint, ok := problem.HintOf(err); {
	case ok:
		f.hint = hint
	case errors.Is(err, fs.ErrNotExist):
		f.exit = ExitNotFound
		f.hint = "check the path; - means standard input or output"
	case errors.Is(err, fs.ErrPermission):
		f.hint = "check the permissions of the path"
	}
	return f
}

func explainWire(err error, wire *connect.Error) *failure {
	f := &failure{exit: ExitFailure, text: plain(err, wire), err: err}
	switch wire.Code() {
	case connect.CodeNotFound:
		f.exit, f.hint = ExitNotFound, "check the name with weir topic list, weir module list, weir pipeline list or weir namespace list"
	case connect.CodeInvalidArgument, connect.CodeOutOfRange:
		f.exit, f.hint = ExitRefused, "correct the input that the error names, and run the command again"
	case connect.CodeFailedPrecondition:
		f.exit, f.hint = ExitRefused, "check the current state with weir pipeline status or weir doctor"
	case connect.CodeAlreadyExists:
		f.exit, f.hint = ExitConflict, "choose another name, or delete the existing object first"
	case connect.CodeAborted:
		f.exit, f.hint = ExitConflict, "the object was modified concurrently; try again"
	case connect.CodeResourceExhausted:
		f.hint = "send less data per request, or raise the limit named in the error"
	case connect.CodeUnavailable, connect.CodeDeadlineExceeded:
		f.exit, f.hint = ExitUnreachable, "the server may still be starting; try again, or check the server log"
	case connect.CodeUnimplemented:
		f.hint = "the client and server versions may be incompatible; compare them with: weir version"
	case connect.CodeUnauthenticated, connect.CodePermissionDenied:
		f.exit, f.hint = ExitDenied, "ask your administrator for a token, and set it in WEIR_TOKEN"
	case connect.CodeInternal, connect.CodeUnknown, connect.CodeDataLoss:
		f.hint = "check the server log for details, or run weir doctor"
	}
	if errors.Is(wire, io.ErrUnexpectedEOF) && !connect.IsWireError(wire) {
		doing, _, _ := strings.Cut(err.Error(), wire.Error())
		f.text, f.hint = doing+"the connection to the server was lost", "the request may have taken effect; check the result before you retry"
	}
	if p := problemOf(wire); p != nil && p.GetHint() != "" {
		f.hint = p.GetHint()
		f.text = strings.TrimSuffix(f.text, "; "+f.hint) // once is enough
	}
	return f
}

// plain is the error's text without the code that Connect puts before it, and
// without saying twice what both sides were doing.
func plain(err error, wire *connect.Error) string {
	message := wire.Message()
	// Servers append the class of an error, which the message and the exit code already convey.
	for _, class := range []string{": not found", ": invalid", ": refused", ": already exists", ": in use", ": conflict"} {
		message = strings.TrimSuffix(message, class)
	}
	doing, _, _ := strings.Cut(err.Error(), wire.Error())
	// One side may quote a name, use an article or start with "cannot" where the other does not.
	bare := strings.NewReplacer(`"`, "", " the ", " ", "cannot ", "").Replace
	if strings.HasPrefix(bare(message), bare(strings.TrimSuffix(doing, ": "))) {
		return message
	}
	return strings.TrimSpace(doing + message)
}

// problemOf finds the hint that a server attached to its error.
func problemOf(wire *connect.Error) *weirv1.Problem {
	for _, d := range wire.Details() {
		if v, err := d.Value(); err == nil {
			if p, ok := v.(*weirv1.Problem); ok {
				return p
			}
		}
	}
	return nil
}

// notReached is true if a call failed before any byte of it was sent, so that
// calling again cannot do anything twice.
func notReached(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}

func isFailure(err error) bool {
	var f *failure
	return errors.As(err, &f)
}

// asked ends a following command that Ctrl-C stopped: that is its normal end.
func asked(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func quote(s string) string { return `"` + s + `"` }
