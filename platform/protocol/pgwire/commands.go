package pgwire

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/query"
)

// meaning is an interpreted statement: a command, a constant result, a fetch from a cursor, or a Weir query.
type meaning struct {
	command func() error // nil if the statement returns rows
	tag     string

	ready *weirv1.RunQueryResponse
	fetch *fetching
	copy  *copying // the COPY format; nil for ordinary rows

	query     *query.Statement   // nil unless the planner runs the statement
	statement *dialect.Statement // nil unless it is a query
	about     *about
	last      *description // nil unless it is a prepared lookup
}

// nothings maps the commands that change no data to their command tags.
var nothings = map[string]string{
	"BEGIN": "BEGIN", "START": "START TRANSACTION", "COMMIT": "COMMIT", "END": "COMMIT", "ROLLBACK": "ROLLBACK", "ABORT": "ROLLBACK", "SAVEPOINT": "SAVEPOINT", "RELEASE": "RELEASE",
	"LISTEN": "LISTEN", "UNLISTEN": "UNLISTEN",
}

// writes lists the keywords of statements that modify data or objects.
var writes = []string{"INSERT", "UPDATE", "DELETE", "MERGE", "CREATE", "ALTER", "DROP", "TRUNCATE", "GRANT", "REVOKE", "COMMENT", "REFRESH", "CALL"}

// understand interprets a statement.
func (c *session) understand(s *dialect.Statement, arguments []syntax.Argument) (*meaning, error) {
	first, second := "SELECT", ""
	if len(s.Words) > 0 {
		first = s.Words[0]
	}
	if len(s.Words) > 1 {
		second = s.Words[1]
	}
	if c.transaction == failed && !slices.Contains([]string{"ROLLBACK", "ABORT", "COMMIT", "END"}, first) {
		return nil, &refusal{code: abortedTransaction, text: "current transaction is aborted, commands ignored until end of transaction block", hint: "end the transaction with ROLLBACK"}
	}
	if nothings[first] != "" && strings.HasSuffix(strings.ToUpper(strings.Join(s.Values(), " ")), "AND CHAIN") {
		return nil, &refusal{code: notSupported, text: first + " AND CHAIN is not supported", hint: "start the next transaction with BEGIN"}
	}
	if tag := nothings[first]; tag != "" {
		if tag == "COMMIT" && c.transaction == failed {
			tag = "ROLLBACK"
		}
		return &meaning{tag: tag, command: func() error { return c.controlTransaction(tag, s.Values()) }}, nil
	}
	switch {
	case first == "SET":
		return &meaning{tag: "SET", command: func() error { return c.set(s.Values()) }}, nil
	case first == "RESET":
		return &meaning{tag: "RESET", command: func() error { return c.reset(s.Values()) }}, nil
	case first == "DISCARD" && second != "ALL": // a session has no plans, sequences or temporary tables
		return &meaning{tag: "DISCARD " + second, command: func() error { return nil }}, nil
	case first == "DISCARD":
		return &meaning{tag: "DISCARD ALL", command: func() error {
			clear(c.prepared)
			c.dropPortals()
			return c.reset([]string{"ALL"})
		}}, nil
	case first == "DEALLOCATE":
		return &meaning{tag: "DEALLOCATE", command: func() error { return c.deallocate(s.Values()) }}, nil
	case first == "SHOW" && !slices.Contains([]string{"TABLES", "VIEWS", "FUNCTIONS", "CREATE", "MATERIALIZED", "PIPELINES", "JOBS", "INDEXES", "MODELS", "CATALOGS", "USER"}, second):
		return c.show(s.Values())
	case first == "DECLARE":
		return c.declare(s, arguments)
	case first == "FETCH":
		return c.fetch(s.Values())
	case first == "COPY":
		return c.copies(s)
	case first == "CLOSE":
		return &meaning{tag: "CLOSE CURSOR", command: func() error { return c.closeCursor(s.Values()) }}, nil
	case slices.Contains(writes, first):
		return c.definition(s)
	case !slices.Contains([]string{"SELECT", "WITH", "VALUES", "EXPLAIN", "SHOW", "DESCRIBE", "DESC"}, first):
		return nil, &refusal{code: notSupported, text: first + " is not supported", hint: "the PostgreSQL port only runs queries and definitions"}
	case s.Defines(typeInformationQuery):
		return typeInformation(arguments), nil
	case s.Empty():
		m := &meaning{ready: &weirv1.RunQueryResponse{}}
		for _, label := range s.Labels(nil) {
			m.ready.Columns = append(m.ready.Columns, &weirv1.QueryColumn{Name: label, Type: "STRING"})
		}
		return m, nil
	}
	return c.query(s, arguments)
}

// query interprets a statement that the query service answers. If the statement is invalid with PostgreSQL's precedence of
// operators but valid with Flink's, as WHERE s ~~ 'a' || '%' is, Flink's applies.
func (c *session) query(s *dialect.Statement, arguments []syntax.Argument) (*meaning, error) {
	about := &about{session: c, statement: s}
	parsed, bad := s.Resolve(about.world(), arguments)
	if bad != nil {
		return nil, refusalAt(syntaxError, bad, s.Offset)
	}
	m, err := c.resolved(about, parsed)
	if !parsed.Ambiguous || err == nil && !c.invalid(m) {
		return m, err
	}
	if parsed, bad = s.Flat().Resolve(about.world(), arguments); bad == nil {
		if flat, failure := c.resolved(about, parsed); failure == nil && !c.invalid(flat) {
			return flat, nil
		}
	}
	return m, err
}

// invalid reports whether the planner finds an error in the text of a query. Other errors recur when the query runs.
func (c *session) invalid(m *meaning) bool {
	if m.query == nil {
		return false
	}
	ctx, done := c.running()
	defer done(nil)
	c.reader.watch()
	_, err := c.server.options.Queries.DescribeStatement(ctx, m.query)
	return errors.As(orInterruption(ctx, err), new(*pipelines.ProblemsError))
}

// resolved interprets the result of dialect.Statement.Resolve.
func (c *session) resolved(about *about, parsed *syntax.Parsed) (*meaning, error) {
	s := about.statement
	views, tables, err := about.catalog()
	if err != nil {
		return nil, err
	}
	m := &meaning{about: about, statement: s}
	if len(tables) == 0 {
		if m.ready = c.lookUp(c.server.options.Queries.PrepareParsedLookup(parsed), nil); m.ready != nil {
			return m, nil
		}
	}
	if bad := dialect.Rewrite(parsed.Statement, c.namespace); bad != nil {
		return nil, refusalAt(about.undefined(bad.From), bad, s.Offset)
	}
	m.query = &query.Statement{Namespace: c.namespace, Parsed: parsed, Preamble: views, Tables: tables}
	if zone := c.settings["timezone"]; zone != "UTC" {
		m.query.Preamble = "SET 'table.local-time-zone' = " + dialect.Quote(zone) + "; " + views
	}
	return m, nil
}

// known returns a constant result with string columns.
func known(columns []string, rows ...[]string) *meaning {
	m := &meaning{ready: &weirv1.RunQueryResponse{}}
	for _, name := range columns {
		m.ready.Columns = append(m.ready.Columns, &weirv1.QueryColumn{Name: name, Type: "STRING"})
	}
	for _, row := range rows {
		b, err := json.Marshal(row)
		if err != nil {
			panic("pgwire: cannot encode strings as JSON: " + err.Error())
		}
		m.ready.Rows = append(m.ready.Rows, string(b))
	}
	return m
}

func (c *session) show(names []string) (*meaning, error) {
	name := strings.ToLower(strings.Join(names, "_"))
	switch name {
	case "all":
		var rows [][]string
		for setting, value := range c.settings {
			rows = append(rows, []string{setting, value})
		}
		slices.SortFunc(rows, slices.Compare)
		return known([]string{"name", "setting"}, rows...), nil
	case "time_zone":
		name = "timezone"
	case "transaction_isolation_level":
		name = transactionIsolation
	}
	value, ok := c.settings[name]
	if !ok {
		return nil, &refusal{code: noSetting, text: fmt.Sprintf("unrecognized configuration parameter %q", name), hint: "list the parameters with SHOW ALL"}
	}
	return known([]string{name}, []string{value}), nil
}

// set runs a SET command, given the words and values after SET.
func (c *session) set(values []string) error {
	local := len(values) > 0 && strings.EqualFold(values[0], "LOCAL")
	c.saveSettings()
	if local || len(values) > 0 && strings.EqualFold(values[0], "SESSION") {
		values = values[1:]
	}
	if len(values) == 0 {
		return nil
	}
	if name := transactionModes[strings.ToUpper(values[0])]; name != "" {
		level := requestedIsolation(values)
		if level == "" {
			return nil // the other modes have no effect, because transactions are always read-only
		}
		values = []string{name, level}
	}
	name, values := values[0], values[1:]
	if strings.EqualFold(name, "TIME") && len(values) > 0 && strings.EqualFold(values[0], "ZONE") {
		if name, values = "timezone", values[1:]; len(values) > 1 && strings.EqualFold(values[0], "INTERVAL") {
			values = []string{zoneWithOffset(values[1])}
		}
	}
	if len(values) > 0 && strings.EqualFold(values[0], "TO") {
		values = values[1:]
	}
	if err := c.settings.set(name, strings.Join(values, ", ")); err != nil {
		return err
	}
	if !local {
		c.onCommit[strings.ToLower(name)] = c.settings.get(name)
	}
	if c.transaction == idle {
		c.setIsolation(c.settings[defaultIsolation])
	} else {
		c.setIsolation(c.settings[transactionIsolation])
	}
	c.report(name)
	return nil
}

func (c *session) reset(values []string) error {
	c.saveSettings()
	wanted := strings.ToLower(strings.Join(values, ""))
	for name, value := range c.initial {
		if wanted == "all" || wanted == name {
			c.restore(name, value)
			c.onCommit[name] = value
		}
	}
	return nil
}

func (c *session) restore(name, value string) {
	if c.settings[name] != value {
		c.settings[name] = value
		c.report(name)
	}
}
