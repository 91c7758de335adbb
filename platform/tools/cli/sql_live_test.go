package cli

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// screen emulates the few terminal features that a live table uses.
type screen struct {
	lines  []string
	cursor int
}

func (s *screen) write(text string) {
	for len(text) > 0 {
		if rest, ok := strings.CutPrefix(text, "\x1b["); ok {
			end := strings.IndexAny(rest, "AJm")
			switch rest[end] {
			case 'A':
				up, _ := strconv.Atoi(rest[:end])
				s.cursor -= up
			case 'J':
				s.lines = s.lines[:s.cursor]
			}
			text = rest[end+1:]
			continue
		}
		if text[0] == '\r' {
			text = text[1:]
			continue
		}
		line, rest, _ := strings.Cut(text, "\n")
		for len(s.lines) <= s.cursor {
			s.lines = append(s.lines, "")
		}
		s.lines[s.cursor], text = line, rest
		s.cursor++
	}
}

// After any changes, the screen shows each current row once, and an updated row keeps its position.
func TestLiveTableUpdatesRowsInPlace(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	var out bytes.Buffer
	l := newLiveTable(&out, false, []string{"city", ">n"})
	l.size = func() (int, int) { return 30, 12 }
	var s screen
	held := map[string]int{}
	cells := func(city string) []string { return []string{city, strconv.Itoa(held[city])} }
	for range 300 {
		for range r.IntN(6) {
			city := fmt.Sprintf("city %d", r.IntN(14))
			if _, there := held[city]; there {
				l.change(true, cells(city))
				if r.IntN(4) == 0 {
					delete(held, city)
					continue
				}
			}
			held[city]++
			l.change(false, cells(city))
		}
		l.draw()
		s.write(out.String())
		out.Reset()
		if len(s.lines) == 0 {
			continue
		}
		rows := s.lines[1 : len(s.lines)-1]
		if len(rows) != min(len(held), 9) || !strings.HasPrefix(s.lines[len(rows)+1], strconv.Itoa(len(held))+" row") {
			t.Fatalf("%d rows hold, and the screen has\n%s", len(held), strings.Join(s.lines, "\n"))
		}
		for i, row := range rows {
			f := strings.Fields(row)
			if city := strings.Join(f[:2], " "); strconv.Itoa(held[city]) != f[2] || slices.Contains(rows[:i], row) {
				t.Fatalf("%s has %d, and the screen has\n%s", city, held[city], strings.Join(s.lines, "\n"))
			}
		}
	}
	l.size = func() (int, int) { return 30, 20 }
	l.change(false, []string{strings.Repeat("long ", 20), "7"})
	l.change(false, []string{strings.Repeat("語", 20), "8"})
	l.draw()
	s.write(out.String())
	for _, line := range s.lines {
		if len([]rune(line))+strings.Count(line, "語") > 30 { // that character takes two columns
			t.Errorf("%q is wider than the screen", line)
		}
	}
}
