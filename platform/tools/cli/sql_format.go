package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// cell returns the text of a value in a table or in CSV.
func (p *sqlPrinter) cell(column int, value json.RawMessage) string {
	var text string
	switch {
	case string(value) == "null" && p.format == formatCSV:
		return ""
	case string(value) == "null":
		return "NULL"
	case json.Unmarshal(value, &text) != nil:
		return string(value)
	case text == "NULL" && p.format == formatTable && p.app.env.OutTerminal:
		return "'NULL'"
	case p.numeric[column]:
		return text
	}
	return p.escapeFormula(text)
}

// formulaStarts are the characters that can start a spreadsheet formula, as listed in OWASP's "CSV Injection".
const formulaStarts = "=+-@\t\r\n"

// escapeFormula applies --escape-formulas to a string.
func (p *sqlPrinter) escapeFormula(s string) string {
	if p.app.escapeFormulas && strings.IndexAny(strings.TrimLeft(s, " "), formulaStarts) == 0 {
		return "'" + s
	}
	return s
}

func (p *sqlPrinter) csv(cells []string, values []json.RawMessage) error {
	first := len(cells) - len(values) // the cell of the first value
	for i, c := range cells {
		if i > 0 {
			_ = p.to.WriteByte(',') // bufio keeps the error for Flush
		}
		// Some spreadsheets also split at semicolons and tabs, after which a formula could start.
		isEmptyString := c == "" && i >= first && string(values[i-first]) != "null"
		if isEmptyString || strings.ContainsAny(c, ",\"\r\n") || p.app.escapeFormulas && strings.ContainsAny(c, ";\t") {
			c = `"` + strings.ReplaceAll(c, `"`, `""`) + `"`
		}
		_, _ = p.to.WriteString(c)
	}
	return p.to.WriteByte('\n')
}

// record prints a row of a streaming query in the expanded display.
func (p *sqlPrinter) record(cells []string) error {
	return p.table.printRecord(p.to, p.app.out(), p.rows, cells)
}

// printExpanded prints each column of each row on its own line.
func (t *table) printExpanded(w io.Writer, p paint) error {
	for i, cells := range t.rows {
		if err := t.printRecord(w, p, i+1, cells); err != nil {
			return err
		}
	}
	return nil
}

func (t *table) printRecord(w io.Writer, p paint, number int, cells []string) error {
	widest := 0
	for _, head := range t.heads {
		widest = max(widest, width(head))
	}
	var b strings.Builder
	b.WriteString(p.dim(fmt.Sprintf("-[ RECORD %d ]-", number)) + "\n")
	for i, head := range t.heads {
		b.WriteString(p.dim(oneLine(head)) + strings.Repeat(" ", widest-width(head)+2) + cells[i] + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
