// Package lineeditor reads multi-line input from the terminal of the process, with history, search and completion. It
// configures github.com/reeflective/readline for SQL.
package lineeditor

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/reeflective/readline"
	"github.com/reeflective/readline/inputrc"
)

// ErrInterrupt is returned by Read after Ctrl-C.
var ErrInterrupt = readline.ErrInterrupt

// Options configure an Editor.
type Options struct {
	// Prompt precedes the first line and Continuation the other lines. They must be equally wide.
	Prompt, Continuation string
	// Ready reports whether Enter submits the input. Otherwise, Enter starts a new line.
	Ready func(input string) bool
	// Complete returns the input and the cursor's byte offset after Tab, and the candidates to list.
	Complete func(input string, cursor int) (completed string, newCursor int, candidates []string)
	History  *History
}

// Editor is a line editor. It uses the standard streams of the process, and raw mode only during Read.
type Editor struct {
	options Options
	shell   *readline.Shell
	initial string // the input that the next redraw inserts
}

// settings override the library's defaults and the user's inputrc file.
var settings = map[string]any{
	// The probe discards keys that arrive together with the terminal's reply, and blocks if there is no reply.
	"cursor-position-probe":  false,
	"convert-meta":           false, // it corrupts UTF-8
	"multiline-column":       false, // its markers overwrite lines that wrap
	"enable-bracketed-paste": true,
	"revert-all-at-newline":  true,
	"comment-begin":          "--",
	"cursor-emacs":           "default",
}

// New returns an editor.
func New(o Options) *Editor {
	e := &Editor{options: o, shell: readline.NewShell()}
	for name, value := range settings {
		e.shell.Config.Vars[name] = value
	}
	e.shell.Prompt.Primary(func() string { return o.Prompt })
	e.shell.History.Add("history", historySource{o.History})
	e.shell.AcceptMultiline = func(input []rune) bool { return o.Ready(string(input)) }
	e.shell.SyntaxHighlighter = e.render
	e.shell.Hint.SetProvider(func([]rune, int) []rune { // the only callback between the start of Readline and its first redraw
		if e.initial != "" {
			e.set(e.initial, len(e.initial))
			e.initial = ""
		}
		return nil
	})
	e.bindKeys()
	return e
}

// Read returns the next input, which starts as initial. It returns io.EOF after Ctrl-D on empty input.
func (e *Editor) Read(initial string) (string, error) {
	e.initial = initial
	return e.shell.Readline()
}

// searchKeymap is the library's name for the mode that Ctrl-R starts.
const searchKeymap = "isearch"

func (e *Editor) searching() bool { return e.shell.Keymap.Local() == searchKeymap }

func (e *Editor) bindKeys() {
	commands := e.shell.Keymap.Commands()
	accept, abort, deleteBackward := commands["accept-line"], commands["abort"], commands["backward-delete-char"]
	e.shell.Keymap.Register(map[string]func(){
		"complete": e.complete,
		// The library's version ignores Ctrl-C, and drops the next key, if that key has already arrived.
		"abort": func() {
			if e.searching() || string(e.shell.Keys.Caller()) != inputrc.Unescape(`\C-c`) {
				abort()
				return
			}
			e.shell.Display.AcceptLine()
			e.shell.History.Accept(false, false, ErrInterrupt)
		},
		// The library's version inserts only the first code point of a character, and misplaces the cursor after a wide one.
		"self-insert": func() {
			e.shell.History.SkipSave()
			switch typed := string(e.shell.Keys.Caller()); {
			case typed == "\r\n":
				accept()
			case e.searching(): // the search is a regular expression, but SQL is full of * and (
				e.shell.Cursor().InsertAt([]rune(regexp.QuoteMeta(typed))...)
			default:
				e.shell.Cursor().InsertAt([]rune(typed)...)
			}
		},
		"backward-delete-char": func() {
			deleteBackward()
			if pattern := string(*e.shell.Line()); e.searching() && (len(pattern)-len(strings.TrimRight(pattern, `\`)))%2 == 1 {
				deleteBackward() // the backslash that QuoteMeta added
			}
		},
	})
	e.shell.Config.Binds[searchKeymap][inputrc.Unescape(`\C-r`)] = inputrc.Bind{Action: "menu-complete"} // the next older match
}

func (e *Editor) complete() {
	input := []rune(*e.shell.Line())
	completed, cursor, candidates := e.options.Complete(string(input), len(string(input[:e.shell.Cursor().Pos()])))
	e.set(completed, cursor)
	if len(candidates) > 0 {
		e.shell.Hint.SetTemporary(printable(strings.Join(candidates, "  ")))
	}
}

// set replaces the input. The cursor is a byte offset.
func (e *Editor) set(input string, cursor int) {
	e.shell.Line().Set([]rune(input)...)
	e.shell.Cursor().Set(utf8.RuneCountInString(input[:cursor]))
}

// reserveRows moves the cursor down two rows and back, which scrolls at the bottom of the screen. A redraw requires a row
// below the input, and the input takes another one if it ends at the right margin.
const reserveRows = "\x1bD\x1bD\x1bM\x1bM"

// render returns the text that displays the input.
func (e *Editor) render(input []rune) string {
	return strings.ReplaceAll(printable(string(input)), "\n", "\n\r"+e.options.Continuation) + reserveRows
}

// printable removes the control characters that a terminal would execute. The library assumes that they have no width.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, s)
}
