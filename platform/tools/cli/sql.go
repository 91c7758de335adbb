package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

func (a *app) sqlCommand() *cobra.Command {
	var (
		statement, file string
		follow          bool
		o               outputFormat
	)
	cmd := &cobra.Command{
		Use: "sql [-e QUERY | -f FILE]", Short: "Run SQL queries against topics",
		Long: `Run a SQL query against the current contents of topics and print the result. Each
topic is a table whose columns are inferred from its records, unless you declare them
with CREATE TABLE. If a script contains several queries, they run in order.

Without -e or -f, the script is read from standard input. In a terminal, this starts
an interactive shell with history and completion; type \? for help.

With --follow, the query runs in streaming mode until Ctrl-C. In a terminal, updated
rows are redrawn in place. Otherwise, the output is a changelog: +I is an insert, -U
and +U are the old and new versions of an update, and -D is a delete.

A script without a query changes the namespace's persistent tables, views, functions,
models and catalogs. Each CREATE MATERIALIZED VIEW and INSERT INTO … SELECT in it
starts a pipeline. In a script that contains a query, CREATE applies only to that
script. In the shell, write CREATE PERSISTENT for a materialized view, a function, a
model or a catalog.

INSERT INTO … VALUES writes its rows exactly once, through a temporary pipeline.

To run several statements in one pipeline, use weir pipeline apply FILE.sql.`,
		Example: `  weir sql -e "SELECT city, COUNT(*) FROM clicks GROUP BY city"
  weir sql --follow -e "SELECT city, COUNT(*) FROM clicks GROUP BY city"
  weir sql -f report.sql -o json | jq .
  weir sql -e "CREATE TABLE orders (id INT, price INT) WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json')"
  echo "SELECT * FROM orders LIMIT 10" | weir sql`,
		Args: names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			if a.escapeFormulas && o != formatCSV {
				return usageError(errors.New("--escape-formulas applies only to CSV output"), "add -o csv")
			}
			if statement == "" && file == "" && terminal(a.env.Stdin) {
				return a.sqlShell(cmd, c, o)
			}
			text, err := a.sqlText(statement, file)
			if err != nil {
				return err
			}
			a.sqlFile = file
			script := frontend.ParseSQL(nil, text)
			if !follow && script.Definitions() != nil {
				return a.defineTables(cmd.Context(), c, "", text)
			}
			separate := false
			for part := range script.SplitQueries() {
				if separate {
					fmt.Fprintln(a.env.Stdout)
				}
				if err := a.runSQL(cmd, c, part, follow, o); err != nil {
					return err
				}
				separate = o == formatTable
			}
			return nil
		}),
	}
	f := cmd.Flags()
	f.StringVarP(&statement, "execute", "e", "", "SQL statements to run")
	f.StringVarP(&file, "file", "f", "", "SQL script to run, or - for standard input")
	f.StringVar(&a.sqlAfter, "after", "", "wait until views reflect the position of a publication, or all stored records (now)")
	f.BoolVar(&follow, "follow", false, "run in streaming mode until Ctrl-C")
	f.BoolVar(&a.escapeFormulas, "escape-formulas", false, "with -o csv, put ' before strings that a spreadsheet would run as formulas")
	outputFlag(cmd, &o, formatTable, formatJSON, formatCSV)
	return cmd
}

func (a *app) sqlText(statement, file string) (string, error) {
	switch {
	case statement != "" && file != "":
		return "", usageError(errors.New("-e and -f are mutually exclusive"), "specify only one of them")
	case statement != "":
		return statement, nil
	}
	in := a.env.Stdin
	if file != "" && file != "-" {
		opened, err := openFile(file)
		if err != nil {
			return "", fmt.Errorf("cannot read the query: %w", err)
		}
		defer opened.Close()
		in = opened
	}
	b, err := io.ReadAll(io.LimitReader(in, syntax.MaxTextBytes+1))
	if err != nil {
		return "", fmt.Errorf("cannot read the query: %w", err)
	}
	if len(b) > syntax.MaxTextBytes {
		return "", fmt.Errorf("the query is larger than %d KiB", syntax.MaxTextBytes>>10)
	}
	return strings.TrimPrefix(string(b), "\uFEFF"), nil
}

// sqlSource returns the name under which positions in the script are reported.
func (a *app) sqlSource() string {
	if a.sqlFile == "" || a.sqlFile == "-" {
		return "query"
	}
	return a.sqlFile
}

func terminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func (a *app) runSQL(cmd *cobra.Command, c *clients, script frontend.Part, follow bool, o outputFormat) error {
	if script.InsertsValues() {
		return a.insertValues(cmd.Context(), c, script)
	}
	a.warnOfUnpushedFiles(cmd.Context(), c, a.sqlFile, script.Script)
	var read, left atomic.Uint64
	r := &weirv1.RunQueryRequest{Namespace: a.namespace, Sql: script.SQL.Text, Follow: follow, After: a.sqlAfter, Progress: a.env.ErrTerminal && !follow}
	working := a.startProgress(func(elapsed time.Duration) string {
		line := "read " + count(read.Load()) + " records"
		if n := left.Load(); n > 0 {
			line += ", " + count(n) + " remaining"
		}
		return line + ", " + elapsed.Round(100*time.Millisecond).String()
	})
	defer working.end()
	s, err := c.queries.Run(cmd.Context(), connect.NewRequest(r))
	if err != nil {
		return a.refusedPart(script, fmt.Errorf("cannot run the query: %w", err))
	}
	defer s.Close()
	w := bufio.NewWriterSize(a.env.Stdout, readBuffer)
	p := &sqlPrinter{app: a, format: o, to: w}
	for s.Receive() {
		m := s.Msg()
		if m.GetRead() > 0 {
			read.Store(m.GetRead())
			left.Store(m.GetLeft())
		}
		if m.GetFollows() || len(m.GetRows()) > 0 && o != formatTable {
			working.end() // rows are written from now on
		}
		if err := p.portion(m); err != nil {
			return fmt.Errorf("cannot write the result: %w", err)
		}
	}
	working.end()
	if err := s.Err(); err != nil && (!p.follows || cmd.Context().Err() == nil) {
		p.leave()
		return a.refusedPart(script, fmt.Errorf("cannot run the query: %w", err))
	}
	if err := p.end(); err != nil {
		return fmt.Errorf("cannot write the result: %w", err)
	}
	return w.Flush()
}

// sqlPrinter prints rows as they arrive, except in a table, whose column widths depend on all rows.
type sqlPrinter struct {
	app     *app
	format  outputFormat
	to      *bufio.Writer
	names   []string
	numeric []bool // by column
	table   *table
	rows    int
	follows bool       // the query is unbounded
	changes bool       // rows can be retracted
	live    *liveTable // nil if rows are printed as they arrive
	widths  []int      // the column widths so far, for an unbounded query
}

func (p *sqlPrinter) portion(m *weirv1.RunQueryResponse) error {
	for _, note := range m.GetNotes() {
		p.app.confirm("%s", note)
	}
	p.app.warnIncomplete(m.GetIncomplete())
	if m.GetRejectedRows() > 0 {
		fmt.Fprintf(p.app.env.Stderr, "skipped %s; first error: %s\n", many(m.GetRejectedRows(), "row"), m.GetReason())
	}
	if len(m.GetColumns()) > 0 {
		var heads []string
		for _, c := range m.GetColumns() {
			p.names, p.numeric = append(p.names, c.GetName()), append(p.numeric, numeric(c.GetType()))
			head := c.GetName()
			if numeric(c.GetType()) {
				head = ">" + head
			}
			heads = append(heads, head)
		}
		p.table = newTable(heads...)
		if err := p.begin(m, heads); err != nil {
			return err
		}
	}
	for i, row := range m.GetRows() {
		kind := byte(0)
		if i < len(m.GetKinds()) {
			kind = m.GetKinds()[i]
		}
		var values []json.RawMessage
		if err := json.Unmarshal([]byte(row), &values); err != nil {
			return err
		}
		p.rows++
		if err := p.row(values, kind); err != nil {
			return err
		}
	}
	if p.follows {
		return p.to.Flush()
	}
	return nil
}

func numeric(t string) bool {
	kind, _, _ := strings.Cut(t, "(")
	switch kind {
	case "TINYINT", "SMALLINT", "INT", "BIGINT", "FLOAT", "DOUBLE", "DECIMAL":
		return true
	}
	return false
}

func (p *sqlPrinter) row(values []json.RawMessage, kind byte) error {
	if p.format == formatJSON {
		var b []byte
		if p.changes {
			b = append(b, `{"data":`...)
		}
		b = append(b, '{')
		for i, v := range values {
			if i > 0 {
				b = append(b, ',')
			}
			b = append(append(appendText(b, p.names[i]), ':'), v...)
		}
		b = append(b, '}')
		if p.changes {
			b = append(b, `,"op":"`+changeNames[kind&3]+`"}`...)
		}
		_, err := p.to.Write(append(b, '\n'))
		return err
	}
	cells := make([]string, len(values))
	for i, v := range values {
		cells[i] = p.cell(i, v)
	}
	if p.changes && p.live == nil {
		cells = append([]string{p.escapeFormula(changeNames[kind&3])}, cells...)
	}
	if p.format == formatCSV {
		return p.csv(cells, values)
	}
	if len(cells) == 1 && p.names[0] == "statement" { // SHOW CREATE TABLE, whose output users copy
		p.table = nil
		for line := range strings.SplitSeq(cells[0], "\n") {
			_, _ = p.to.WriteString(oneLine(line) + "\n") // bufio keeps the error for Flush
		}
		return nil
	}
	for i := range cells {
		if cells[i] = oneLine(cells[i]); cells[i] == "NULL" {
			cells[i] = p.app.out().dim(cells[i])
		}
	}
	switch {
	case p.live != nil:
		p.live.change(kind == 1 || kind == 3, cells)
		return nil
	case p.follows && p.app.sqlExpanded:
		return p.record(cells)
	case p.follows:
		return p.line(cells)
	}
	p.table.row(cells...)
	return nil
}

// oneLine keeps a value from corrupting the table or the terminal.
func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '·'
		}
		return r
	}, s)
}

func (p *sqlPrinter) end() error {
	p.leave()
	if p.format != formatTable || p.table == nil || p.follows {
		return nil
	}
	printTable := p.table.print
	if p.app.sqlExpanded {
		printTable = p.table.printExpanded
	}
	if err := printTable(p.to, p.app.out()); err != nil {
		return err
	}
	if err := p.to.Flush(); err != nil { // the row count goes to standard error, and must follow the table
		return err
	}
	if p.rows == 1 {
		p.app.confirm("1 row")
	} else {
		p.app.confirm("%d rows", p.rows)
	}
	return nil
}
