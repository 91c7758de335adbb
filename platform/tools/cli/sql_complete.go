package cli

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// sqlWords are the keywords, which are completed in uppercase.
var sqlWords = strings.Fields(`SELECT FROM WHERE GROUP BY HAVING ORDER LIMIT JOIN LEFT RIGHT FULL CROSS UNION DISTINCT CREATE TABLE VIEW TEMPORARY ALTER DROP WITH WATERMARK
	INTERVAL TUMBLE HOP CUMULATE SESSION DESCRIPTOR PARTITION DESCRIBE EXPLAIN SHOW TABLES FUNCTIONS`)

// completions returns the start of the word before the cursor, and its candidates: tables, and the columns of the
// tables in the statement. If none of these match, the candidates are functions and SQL keywords.
func (s *session) completions(line string, at int) (from int, found []string) {
	from = strings.LastIndexAny(line[:at], " \t\n(),.;=<>") + 1
	word := line[from:at]
	if word == "" {
		return from, nil
	}
	for _, table := range s.names {
		if strings.HasPrefix(table, word) {
			found = append(found, table)
		}
		if !strings.Contains(line, table) {
			continue
		}
		for _, column := range s.columnsOf(table) {
			if strings.HasPrefix(column, word) {
				found = append(found, column)
			}
		}
	}
	if len(found) > 0 {
		slices.Sort(found)
		return from, slices.Compact(found)
	}
	capitals := strings.ToUpper(word)
	for _, f := range s.functions {
		if strings.HasPrefix(f, capitals) {
			found = append(found, f)
		}
	}
	for _, w := range sqlWords {
		if strings.HasPrefix(w, capitals) {
			found = append(found, w)
		}
	}
	slices.Sort(found)
	return from, slices.Compact(found)
}

// columnsOf returns the columns of a table, which it requests only once.
func (s *session) columnsOf(table string) []string {
	columns, known := s.columns[table]
	if !known {
		columns, _ = s.look(s.kept + "DESCRIBE `" + table + "`") // a failure only limits completion
		s.columns[table] = columns
	}
	return columns
}

// complete extends the word before the cursor by the prefix that its candidates share. If that adds nothing, it returns
// the candidates. In a string, it inserts a tab, because not every terminal marks pasted text.
func (s *session) complete(line string, at int) (completed string, cursor int, candidates []string) {
	if syntax.EndsInString(line[:at]) {
		return line[:at] + "\t" + line[at:], at + 1, nil
	}
	from, found := s.completions(line, at)
	switch len(found) {
	case 0:
		return line, at, nil
	case 1:
		end := " "
		if slices.Contains(s.functions, found[0]) && !slices.Contains(sqlWords, found[0]) {
			end = "("
		}
		return line[:from] + found[0] + end + line[at:], from + len(found[0]) + 1, nil
	}
	shared := found[0]
	for _, f := range found {
		for !strings.HasPrefix(f, shared) {
			_, size := utf8.DecodeLastRuneInString(shared)
			shared = shared[:len(shared)-size]
		}
	}
	if len(shared) <= at-from {
		const most = 60
		if len(found) > most {
			found = append(found[:most], "…")
		}
		return line, at, found
	}
	return line[:from] + shared + line[at:], from + len(shared), nil
}
