package cli

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// shellHelp is the output of \?.
const shellHelp = `End each statement with a semicolon. CREATE TABLE and CREATE VIEW create persistent objects in the namespace.
CREATE TEMPORARY, CREATE FUNCTION and SET apply only to this session.
  \d                list tables, topics and views
  \d NAME           describe one of them
  \f                list functions
  \e                edit the current or the previous statement in $VISUAL or $EDITOR
  \x [on|off]       show each column on its own line
  \timing [on|off]  show how long each statement takes
  \q                quit (or Ctrl-D)
To run queries in streaming mode, use SET 'execution.runtime-mode' = 'streaming';
Ctrl-C cancels a query or clears the input. Tab completes names. Up and Down browse the history, and Ctrl-R searches it.
`

// command runs a backslash command other than \e and \q.
func (s *session) command(name string, arguments []string) {
	switch name {
	case `\d`:
		if len(arguments) > 0 {
			s.run("DESCRIBE `" + strings.Trim(arguments[0], "`") + "`")
		} else {
			s.run("SHOW FULL TABLES")
		}
	case `\f`:
		s.run("SHOW FUNCTIONS")
	case `\x`:
		s.toggle("expanded display", &s.app.sqlExpanded, arguments)
	case `\timing`:
		s.toggle("timing", &s.timing, arguments)
	case `\?`, `\h`, `\help`:
		fmt.Fprint(s.app.env.Stdout, shellHelp)
	default:
		s.report(usageError(fmt.Errorf("unknown command %s", oneLine(name)), `type \? for help`))
	}
}

// toggle sets an option to on or off, or inverts it if there is no argument.
func (s *session) toggle(name string, option *bool, arguments []string) {
	switch value := strings.ToLower(strings.Join(arguments, " ")); value {
	case "":
		*option = !*option
	case "on", "off":
		*option = value == "on"
	default:
		s.report(usageError(fmt.Errorf("invalid value %q for %s", value, name), "use on or off"))
		return
	}
	if *option {
		s.app.confirm("%s is on", name)
	} else {
		s.app.confirm("%s is off", name)
	}
}

// edit opens a statement in the user's editor and returns the saved text.
func (s *session) edit(statement string) (string, error) {
	f, err := os.CreateTemp("", "weir-*.sql")
	if err != nil {
		return "", fmt.Errorf("edit the statement: %w", err)
	}
	defer os.RemoveAll(f.Name())
	_, err = f.WriteString(statement + "\n")
	if err = cmp.Or(err, f.Close()); err != nil {
		return "", fmt.Errorf("edit the statement: %w", err)
	}
	env := s.app.env
	editor := cmp.Or(env.Getenv("VISUAL"), env.Getenv("EDITOR"), "vi")
	cmd := exec.Command("/bin/sh", "-c", editor+` "$1"`, "sh", f.Name()) // the variable can contain arguments
	cmd.Stdin, cmd.Stdout, cmd.Stderr = env.Stdin, env.Stdout, env.Stderr
	if err := cmd.Run(); err != nil {
		return "", fail(ExitFailure, fmt.Errorf("run the editor %q: %w", editor, err), "the statement was not run; to use another editor, set VISUAL or EDITOR")
	}
	text, err := s.app.readText(f.Name(), syntax.MaxTextBytes)
	return strings.TrimSpace(string(text)), err
}
