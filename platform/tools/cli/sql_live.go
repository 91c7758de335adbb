package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
)

// redrawEvery is the minimum interval between redraws of a live table.
const redrawEvery = 100 * time.Millisecond

// liveTable shows an updating result at a terminal. An updated row keeps its position.
type liveTable struct {
	to    io.Writer
	dress paint
	heads []string
	size  func() (width, height int)

	mu    sync.Mutex // guards the fields below, because another goroutine draws the table
	rows  []liveRow
	at    map[string][]int // the positions of the rows with the same text
	free  []int            // the positions of retracted rows, for reuse
	drawn int              // lines on the screen
	fresh bool             // the screen is up to date
	stop  chan struct{}
	ended chan struct{}
}

type liveRow struct {
	text  string
	cells []string // nil if the position is free
}

func newLiveTable(to io.Writer, dress paint, heads []string) *liveTable {
	l := &liveTable{to: to, dress: dress, heads: heads, at: map[string][]int{}, stop: make(chan struct{}), ended: make(chan struct{}), size: func() (int, int) {
		if f, ok := to.(*os.File); ok {
			if w, h, err := term.GetSize(int(f.Fd())); err == nil && w > 0 && h > 0 {
				return w, h
			}
		}
		return 80, 24
	}}
	return l
}

// start redraws the table whenever it has changed.
func (l *liveTable) start() {
	go func() {
		defer close(l.ended)
		tick := time.NewTicker(redrawEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				l.draw()
			case <-l.stop:
				l.draw()
				return
			}
		}
	}()
}

// end stops redrawing and leaves the table on the screen.
func (l *liveTable) end() {
	close(l.stop)
	<-l.ended
}

// change adds a row, or retracts an equal one.
func (l *liveTable) change(takesBack bool, cells []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fresh = false
	text := strings.Join(cells, "\x00")
	if takesBack {
		if places := l.at[text]; len(places) > 0 {
			last := places[len(places)-1]
			if l.at[text] = places[:len(places)-1]; len(places) == 1 {
				delete(l.at, text)
			}
			l.rows[last] = liveRow{}
			l.free = append(l.free, last)
		}
		return
	}
	place := len(l.rows)
	if len(l.free) > 0 { // a row that is updated stays where it is
		place, l.free = l.free[0], l.free[1:]
		l.rows[place] = liveRow{text, cells}
	} else {
		l.rows = append(l.rows, liveRow{text, cells})
	}
	l.at[text] = append(l.at[text], place)
}

// closeUp removes the gaps that retracted rows have left.
func (l *liveTable) closeUp() {
	if len(l.free) == 0 {
		return
	}
	rows := l.rows[:0]
	clear(l.at)
	for _, r := range l.rows {
		if r.cells != nil {
			l.at[r.text] = append(l.at[r.text], len(rows))
			rows = append(rows, r)
		}
	}
	l.rows, l.free = rows, nil
}

// draw redraws the table in place.
func (l *liveTable) draw() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fresh {
		return
	}
	l.fresh = true
	l.closeUp()
	width, height := l.size()
	t := newTable(l.heads...)
	shown := min(len(l.rows), max(height-3, 1)) // leave room for the header, the row count and the cursor's line
	most := l.widest(shown, width)
	for _, r := range l.rows[:shown] {
		cells := make([]string, len(r.cells))
		for i, c := range r.cells {
			cells[i] = clip(c, most)
		}
		t.row(cells...)
	}
	var text strings.Builder
	_ = t.print(&text, l.dress) // a strings.Builder never fails
	count := fmt.Sprintf("%d rows", len(l.rows))
	if len(l.rows) == 1 {
		count = "1 row"
	}
	if shown < len(l.rows) {
		count = fmt.Sprintf("%d rows, showing the first %d", len(l.rows), shown)
	}
	lines := append(strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n"), l.dress.dim(count))
	var out strings.Builder
	if l.drawn > 0 {
		fmt.Fprintf(&out, "\x1b[%dA\r\x1b[J", l.drawn)
	}
	l.drawn = len(lines)
	for _, line := range lines {
		out.WriteString(clip(line, width) + "\n")
	}
	_, _ = io.WriteString(l.to, out.String()) // a closed terminal ends the program in other ways
}

// leastCell is the minimum width of a cell. If that is still too wide, columns are cut off.
const leastCell = 8

// widest returns the maximum cell width at which the first rows fit on the screen.
func (l *liveTable) widest(rows, screen int) int {
	widths, most := make([]int, len(l.heads)), 0
	for i, h := range l.heads {
		widths[i] = width(h)
		for _, r := range l.rows[:rows] {
			widths[i] = max(widths[i], width(r.cells[i]))
		}
		most = max(most, widths[i])
	}
	for ; most > leastCell; most-- {
		sum := 2 * (len(widths) - 1)
		for _, w := range widths {
			sum += min(w, most)
		}
		if sum <= screen {
			break
		}
	}
	return most
}

// clip truncates a line to the width of the terminal.
func clip(line string, columns int) string { return display.TruncateString(line, columns, "…") }
