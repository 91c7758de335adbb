package cli

import (
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// changeNames are the labels of the row kinds.
var changeNames = [...]string{"+I", "-U", "+U", "-D"}

// begin prints the header. A table waits for all rows, unless the query is unbounded. In that case, the table is
// updated in place at a terminal, and has one line per change elsewhere.
func (p *sqlPrinter) begin(m *weirv1.RunQueryResponse, heads []string) error {
	p.follows, p.changes = m.GetFollows(), m.GetChanges()
	names := p.names
	if p.follows && p.changes && p.format == formatTable && p.app.env.OutTerminal && !p.app.sqlExpanded {
		p.live = newLiveTable(p.app.env.Stdout, p.app.out(), heads)
		p.live.start()
		return nil
	}
	if p.changes {
		names = append([]string{"op"}, names...)
	}
	switch {
	case p.format == formatCSV:
		header := make([]string, len(names))
		for i, name := range names {
			header[i] = p.escapeFormula(name)
		}
		return p.csv(header, nil)
	case p.format == formatTable && p.follows && p.app.sqlExpanded:
		p.table = newTable(names...)
	case p.format == formatTable && p.follows:
		return p.line(names)
	}
	return nil
}

// line prints a row, padding each cell to the widest of its column so far.
func (p *sqlPrinter) line(cells []string) error {
	for len(p.widths) < len(cells) {
		p.widths = append(p.widths, 0)
	}
	var b strings.Builder
	for i, c := range cells {
		p.widths[i] = max(p.widths[i], width(c))
		if b.WriteString(c); i < len(cells)-1 {
			b.WriteString(strings.Repeat(" ", p.widths[i]-width(c)+2))
		}
	}
	_, err := p.to.WriteString(b.String() + "\n")
	return err
}

// leave stops redrawing a live table.
func (p *sqlPrinter) leave() {
	if p.live != nil {
		p.live.end()
		p.live = nil
	}
}
