package pgwire

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// SQLSTATE error codes, as listed in appendix A of the PostgreSQL manual.
const (
	protocolViolation  = "08P01"
	notSupported       = "0A000"
	dataException      = "22000"
	badValue           = "22023"
	badText            = "22P02"
	noTransaction      = "25P01"
	abortedTransaction = "25P02"
	readOnly           = "25006"
	noStatement        = "26000"
	badLogin           = "28000"
	badPassword        = "28P01"
	noPortal           = "34000"
	noSavepoint        = "3B001"
	noDatabase         = "3D000"
	superseded         = "40001" // the client can retry the query
	syntaxError        = "42601"
	noColumn           = "42703"
	noSetting          = "42704"
	noFunction         = "42883"
	noTable            = "42P01"
	denied             = "42501"
	diskFull           = "53100"
	tooManyConnections = "53300"
	overLimit          = "53400"
	tooLarge           = "54000"
	cancelled          = "57014"
	internal           = "XX000"
	warning            = "01000"
)

// refusal is an error that originates in this package.
type refusal struct {
	code, text, hint string
	routine          string // PostgreSQL's name for the origin of the error, if drivers test it
	at               int    // 1-based byte offset in the client's query; 0 if unknown
}

func (r *refusal) Error() string { return r.text }

// Hint returns the suggested fix.
func (r *refusal) Hint() string { return r.hint }

// codes maps wrapped errors to SQLSTATE codes.
var codes = []struct {
	kind error
	code string
}{
	{errCancelled, cancelled}, {errTimeout, cancelled}, {context.Canceled, cancelled}, {context.DeadlineExceeded, cancelled}, {admission.ErrStalled, cancelled},
	{auth.ErrUnauthenticated, badPassword}, {auth.ErrThrottled, badPassword}, {auth.ErrDenied, denied},
	{query.ErrBusy, overLimit}, {catalog.ErrLimit, overLimit}, {catalog.ErrStale, superseded}, {catalog.ErrTooLarge, tooLarge}, {catalog.ErrInvalid, syntaxError}, {catalog.ErrNotFound, noTable},
	{pipelines.ErrRefused, wrongState}, {jetstream.ErrFull, diskFull}, {blob.ErrFull, diskFull},
}

// refusalAt returns the refusal for an error in a statement that starts at an offset of the client's query.
func refusalAt(code string, err *syntax.Error, offset int) *refusal {
	return &refusal{code: code, text: err.Message, hint: err.Hint, at: offset + err.From + 1}
}

// undefined returns the error code for a problem at a byte offset in the statement: that of an undefined object if an
// unknown name starts there, and otherwise that of a syntax error.
func (a *about) undefined(at int) string {
	switch name, role := a.statement.NameAt(at); {
	case role == dialect.TableName && !slices.Contains(a.tables(), name):
		return noTable
	case role == dialect.FunctionName:
		return noFunction
	case role == dialect.ColumnName && a.typeOf(name) == "":
		return noColumn
	}
	return syntaxError
}

// errorOf converts an error to a protocol message. asked is the statement that was run, and text is the client's query.
func (c *session) errorOf(err error, asked *meaning, text string) *pgproto3.ErrorResponse {
	out := &pgproto3.ErrorResponse{Severity: "ERROR", SeverityUnlocalized: "ERROR", Code: internal, Message: err.Error()}
	out.Hint, _ = problem.HintOf(err)
	for _, known := range codes {
		if errors.Is(err, known.kind) {
			out.Code = known.code
			break
		}
	}
	if own := (*refusal)(nil); errors.As(err, &own) {
		out.Code, out.Routine = own.code, own.routine
		if own.at > 0 {
			out.Position = position(text, own.at-1)
		}
	}
	if failed := (*query.EvaluationError)(nil); errors.As(err, &failed) {
		out.Code = dataException
	}
	if bad := (*pipelines.ProblemsError)(nil); errors.As(err, &bad) {
		first := bad.Problems[0]
		out.Code, out.Message, out.Hint = syntaxError, first.Message, first.Hint
		for _, more := range bad.Problems[1:] {
			out.Detail += fmt.Sprintln(more.Message)
		}
		if asked != nil && asked.query != nil {
			if at, ok := asked.query.Offset(first.Pos); ok {
				out.Position, out.Code = position(text, asked.about.statement.Offset+at), asked.about.undefined(at)
			}
		}
	}
	return out
}

// position converts a byte offset to a 1-based character position.
func position(text string, at int) int32 {
	return int32(utf8.RuneCountInString(text[:min(max(at, 0), len(text))])) + 1
}

func (c *session) notice(severity, code, text string) {
	c.backend.Send(&pgproto3.NoticeResponse{Severity: severity, SeverityUnlocalized: severity, Code: code, Message: text})
}
