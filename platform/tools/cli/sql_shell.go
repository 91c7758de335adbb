package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/tools/cli/lineeditor"
)

// session is the state that the statements of a shell leave for later statements.
type session struct {
	app    *app
	cmd    *cobra.Command
	c      *clients
	format outputFormat
	held   []string // CREATE TEMPORARY, SET and other statements that last for the session, each ending with a newline
	kept   string   // the concatenation of held

	history  *lineeditor.History
	previous string // the last statement that was entered
	timing   bool

	// Completion candidates: tables, functions, and the columns that have been requested so far.
	names, functions []string
	columns          map[string][]string
}

// sqlShell reads statements from a terminal.
func (a *app) sqlShell(cmd *cobra.Command, c *clients, format outputFormat) error {
	cmd.SetContext(context.WithoutCancel(cmd.Context())) // a signal ends a query: see ask
	s := &session{app: a, cmd: cmd, c: c, format: format, columns: map[string][]string{}, history: lineeditor.OpenHistory(historyPath())}
	s.learn()
	editor := lineeditor.New(lineeditor.Options{Prompt: "weir> ", Continuation: "   -> ", Ready: inputReady, Complete: s.complete, History: s.history})
	fmt.Fprintf(a.env.Stdout, "Weir SQL shell, namespace %s. Type \\? for help.\n", a.namespace)
	for pending, quit := "", false; !quit; {
		input, err := editor.Read(pending)
		switch {
		case errors.Is(err, lineeditor.ErrInterrupt):
			pending = ""
		case errors.Is(err, io.EOF), err == nil && isQuit(input):
			return nil
		case err != nil:
			return fmt.Errorf("cannot read from the terminal: %w", err)
		default:
			s.remember(input)
			pending, quit = s.execute(input)
		}
	}
	return nil
}

func isQuit(input string) bool {
	word := strings.Trim(input, "; \t\n")
	return word == "exit" || word == "quit"
}

// inputReady reports whether input ends with a terminated statement or a backslash command, or contains no statement.
func inputReady(input string) bool {
	for !isQuit(input) {
		statement, rest, terminated := syntax.CutStatement(input)
		switch _, after, _ := strings.Cut(rest, "\n"); {
		case terminated:
			input = rest
		case rest == "":
			return statement == ""
		case strings.TrimSpace(after) == "":
			return true
		default:
			input = statement + after
		}
	}
	return true
}

// execute runs the statements and commands of the input until a statement fails. It returns the text that remains to be
// edited.
func (s *session) execute(input string) (pending string, quit bool) {
	for !isQuit(input) {
		statement, rest, terminated := cutScript(input)
		if terminated {
			if input = rest; statement != ";" && !s.runEntered(statement) {
				return "", false
			}
			continue
		}
		if rest == "" {
			return statement, false
		}
		line, after, _ := strings.Cut(rest, "\n")
		input = statement + after
		switch words := strings.Fields(strings.TrimRight(line, "; \t\r")); words[0] {
		case `\q`:
			return "", true
		case `\e`:
			original := cmp.Or(strings.TrimSpace(statement), s.previous)
			edited, err := s.edit(original)
			if err != nil {
				s.report(err)
			}
			if err != nil || edited == original { // leaving the editor must not repeat an INSERT
				return statement, false
			}
			s.remember(edited)
			input = edited + "\n" + after
		default:
			s.command(words[0], words[1:])
		}
	}
	return "", true
}

// cutScript is syntax.CutStatement, except that definitions and settings on the same line form one script. A table that is
// created next to a SET therefore belongs to the session, as it does in a script.
func cutScript(input string) (script, rest string, terminated bool) {
	script, rest, terminated = syntax.CutStatement(input)
	for terminated && isLasting(script) {
		next, after, ok := syntax.CutStatement(rest)
		gap := strings.TrimSuffix(rest, next+after)
		if !ok || !isLasting(next) || strings.Contains(gap, "\n") {
			break
		}
		script, rest = script+gap+next, after
	}
	return script, rest, terminated
}

func isLasting(statement string) bool { return lasting[strings.ToUpper(strings.Fields(statement)[0])] }

// runEntered runs a statement that the user entered, and reports whether it succeeded.
func (s *session) runEntered(statement string) bool {
	s.previous = statement
	start := time.Now()
	ok := s.run(statement)
	if s.timing {
		fmt.Fprintf(s.app.env.Stderr, "time: %s\n", span(time.Since(start)))
	}
	return ok
}

func (s *session) report(err error) {
	explain(err).print(s.app.env.Stderr, s.app.colours(s.app.env.ErrTerminal))
}

// lasting contains the statements that also affect later statements.
var lasting = map[string]bool{"CREATE": true, "SET": true, "DROP": true, "ALTER": true, "USE": true}

// run executes one statement. A table definition or a setting is validated by the server immediately, and then kept for
// later statements.
func (s *session) run(text string) bool {
	earlier := frontend.ParseSQL(nil, s.kept)
	script := frontend.ParseSQL(nil, text).WithSessionDrops(earlier)
	if text = script.SQL.Text; script.DefinesInSession(earlier) {
		return s.define(text)
	}
	if !isLasting(text) {
		return s.ask(text, true)
	}
	text = strings.TrimSuffix(text, ";") + ";\n"
	if !s.ask(text+"SHOW TABLES", false) {
		return false
	}
	s.hold(text)
	if statements := script.SQL.Statements; len(statements) == 1 {
		if v, ok := statements[0].(*syntax.CreateView); ok && v.Materialized {
			s.app.caution("this view exists only in the current session, and no pipeline maintains it", "to keep it, use CREATE PERSISTENT MATERIALIZED VIEW")
		}
	}
	return true
}

// define runs DDL on persistent tables, and reloads their names.
func (s *session) define(text string) bool {
	s.app.before = 0
	ctx, cancel := signal.NotifyContext(s.cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := s.app.defineTables(ctx, s.c, s.kept, text); err != nil {
		s.report(err)
		return false
	}
	clear(s.columns)
	names, err := s.look(s.kept + "SHOW TABLES")
	if err != nil && s.forget() {
		names, err = s.look(s.kept + "SHOW TABLES")
	}
	if err == nil { // a failure only limits completion
		s.names = names
	}
	return true
}

// forget drops the session's statements that refer to a table that no longer exists, because they would make all later
// statements fail. It reports whether it dropped any.
func (s *session) forget() bool {
	held := s.held
	s.held, s.kept = nil, ""
	for _, statement := range held {
		if _, err := s.look(s.kept + statement + "SHOW TABLES"); connect.CodeOf(err) == connect.CodeInvalidArgument && err != nil {
			s.app.caution("an earlier statement in this session is no longer valid: "+firstLine(statement), "")
			continue
		}
		s.hold(statement)
	}
	return len(s.held) < len(held)
}

// hold adds a statement that precedes all later statements.
func (s *session) hold(statement string) {
	s.held = append(s.held, statement)
	s.kept += statement
}

func (s *session) ask(text string, show bool) bool {
	ctx, cancel := signal.NotifyContext(s.cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	full := frontend.ParseSQL(nil, s.kept+text)
	s.app.before = strings.Count(s.kept, "\n")
	var err error
	if show {
		cmd := *s.cmd
		cmd.SetContext(ctx)
		err = s.app.runSQL(&cmd, s.c, full.AsPart(), false, s.format)
	} else {
		s.names, err = s.rows(full.SQL.Text)
	}
	switch {
	case err == nil:
		return true
	case ctx.Err() != nil && (errors.Is(err, context.Canceled) || !full.InsertsValues()): // an INSERT reports its outcome
		fmt.Fprintln(s.app.env.Stderr, "canceled")
	default:
		s.report(err)
	}
	return false
}

// rows returns the first column of a query's result, and reports errors in the query to the user.
func (s *session) rows(text string) ([]string, error) {
	out, err := s.look(text)
	if err != nil {
		return nil, s.app.refusedFile("query", []byte(text), fmt.Errorf("cannot run the query: %w", err))
	}
	return out, nil
}

// look is like rows, but prints nothing.
func (s *session) look(text string) (out []string, err error) {
	rows, err := s.app.answerRows(s.cmd.Context(), s.c, text)
	for _, row := range rows {
		out = append(out, row[0])
	}
	return out, err
}

// learn loads the names of tables and functions. A failure only limits completion.
func (s *session) learn() {
	s.names, _ = s.look("SHOW TABLES")
	s.functions, _ = s.look("SHOW FUNCTIONS")
}
