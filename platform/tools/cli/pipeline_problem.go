package cli

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// gravity says whether a problem ends the command.
type gravity string

const (
	warning gravity = "warning"
	refusal gravity = "error"
)

// FileError refuses a file for what stands in it. Functions of Local return it,
// and the command shows each problem with its line.
type FileError struct {
	File     string
	Problems []*weirv1.Problem
}

func (e *FileError) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = fmt.Sprintf("%s:%d:%d: %s", e.File, p.GetLine(), p.GetColumn(), p.GetMessage())
		if p.GetHint() != "" {
			lines[i] += "; " + p.GetHint()
		}
	}
	return strings.Join(lines, "\n")
}

// printProblems shows each problem as FILE:LINE:COLUMN with the line it stands
// in and a mark below the place.
func (a *app) printProblems(path string, text []byte, problems []*weirv1.Problem, g gravity) {
	if a.errorFormat == formatJSON && g == refusal {
		for _, p := range problems {
			a.problems = append(a.problems, fileProblem{path, p.GetLine(), p.GetColumn(), p.GetMessage(), p.GetHint()})
		}
		return
	}
	p := paint(a.colours(a.env.ErrTerminal))
	lines := strings.Split(string(text), "\n")
	for _, pr := range problems {
		where := path
		if pr.GetLine() > 0 {
			where = fmt.Sprintf("%s:%d:%d", path, pr.GetLine(), max(pr.GetColumn(), 1))
		}
		word := p.yellow(string(g) + ":")
		if g == refusal {
			word = p.red(string(g) + ":")
		}
		fmt.Fprintf(a.env.Stderr, "%s: %s %s\n", p.bold(where), word, pr.GetMessage())
		if n := int(pr.GetLine()); n > 0 && n <= len(lines) {
			line := strings.TrimRight(lines[n-1], "\r")
			fmt.Fprintf(a.env.Stderr, "  %s\n  %s%s\n", line, under(line, int(pr.GetColumn())), p.green("^"))
		}
		if pr.GetHint() != "" {
			fmt.Fprintf(a.env.Stderr, "%s %s\n", p.bold("hint: "), pr.GetHint())
		}
	}
}

// under returns the spaces and tabs that are as wide as the characters before a column of a line.
func under(line string, column int) string {
	characters := []rune(line)
	cells := strings.Split(string(characters[:max(0, min(column-1, len(characters)))]), "\t")
	for i, cell := range cells {
		cells[i] = strings.Repeat(" ", width(cell))
	}
	return strings.Join(cells, "\t")
}

// problemsOf returns the problems with positions that the server has attached to an error.
func problemsOf(err error) (problems []*weirv1.Problem) {
	var wire *connect.Error
	if !errors.As(err, &wire) || wire.Code() != connect.CodeInvalidArgument {
		return nil
	}
	for _, d := range wire.Details() {
		if v, verr := d.Value(); verr == nil {
			if p, ok := v.(*weirv1.Problem); ok && p.GetLine() > 0 {
				problems = append(problems, p)
			}
		}
	}
	return problems
}

// refusedFile prints the problems of an error with the lines of a file. It returns an error without problems unchanged.
func (a *app) refusedFile(path string, text []byte, err error) error {
	return a.refused(path, text, problemsOf(err), err)
}

// refusedPart is refusedFile for a part of the script of weir sql.
func (a *app) refusedPart(part frontend.Part, err error) error {
	problems := problemsOf(err)
	for _, p := range problems {
		at := part.Locate(pipelinespec.Pos{Line: int(p.GetLine()), Column: int(p.GetColumn())})
		p.Line, p.Column = uint32(at.Line), uint32(at.Column)
	}
	return a.refused(a.sqlSource(), []byte(part.Whole), problems, err)
}

func (a *app) refused(path string, text []byte, problems []*weirv1.Problem, err error) error {
	if len(problems) == 0 {
		return err
	}
	for range a.before {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	for _, p := range problems {
		if own := int(p.GetLine()) - a.before; own > 0 {
			p.Line = uint32(own)
		}
	}
	a.printProblems(path, text, problems, refusal)
	return said(ExitRefused)
}
