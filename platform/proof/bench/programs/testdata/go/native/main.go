// Command native does the same work as a plain Go program: native CASE INPUT OUTPUT.
package main

import (
	"bufio"
	"encoding/json"
	"os"
	"strings"
	"time"

	"example.com/functions/logic"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func each[T any](handle func(*T)) {
	for lines := bufio.NewScanner(must(os.Open(os.Args[2]))); lines.Scan(); {
		handle(must(logic.Parse[T](lines.Bytes())))
	}
}

func main() {
	w := bufio.NewWriter(must(os.Create(os.Args[3])))
	defer w.Flush()
	out := json.NewEncoder(w)
	switch os.Args[1] {
	case "logs":
		each(func(l *logic.Log) { out.Encode(must(logic.Enrich(l))) })
	case "campaigns":
		each(func(v *logic.Visit) { out.Encode(must(logic.Attribute(v))) })
	case "keywords":
		each(func(r *logic.Review) { out.Encode(must(logic.Keywords(r))) })
	case "sessions":
		sessions(out)
	}
}

func sessions(out *json.Encoder) {
	type open struct {
		end    time.Time
		clicks int
		recent []string
		counts map[string]int
	}
	state := map[string]*open{}
	var timers []*logic.Click // the input is in time order
	finish := func(user string) {
		s := state[user]
		r := logic.Session{User: user, Clicks: s.clicks, Pages: len(s.counts), Path: strings.Join(s.recent, ">")}
		for page, n := range s.counts {
			if most := s.counts[r.Top]; n > most || n == most && page < r.Top {
				r.Top = page
			}
		}
		out.Encode(r)
		delete(state, user)
	}
	each(func(c *logic.Click) {
		for ; len(timers) > 0 && c.At.Sub(timers[0].At) >= logic.Gap; timers = timers[1:] {
			if s := state[timers[0].User]; s != nil && s.end.Equal(timers[0].At) {
				finish(timers[0].User)
			}
		}
		s := state[c.User]
		if s == nil {
			s = &open{counts: map[string]int{}}
			state[c.User] = s
		}
		s.end, s.clicks, s.recent = c.At, s.clicks+1, append(s.recent[max(len(s.recent)-9, 0):], c.Page)
		s.counts[c.Page]++
		timers = append(timers, c)
	})
	for user := range state {
		finish(user)
	}
}
