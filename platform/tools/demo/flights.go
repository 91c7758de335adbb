package demo

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const flightsFolder = "examples/01-flights"

// flights feeds real flights and shows where late departures pile up.
func flights(ctx context.Context, s *stage) error {
	source, err := s.source(flightsFolder)
	if err != nil {
		return err
	}
	fmt.Fprint(s.out, "Next, a function written in Go finds the airports where delays accumulate.\n\n")
	if err := s.deploy(ctx, source, "flights", []string{"flights", "alerts"}); err != nil {
		return err
	}
	f, err := os.Open(filepath.Join(source, "data", "flights-20k.jsonl.gz"))
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	started, alerts := time.Now(), s.follow(ctx, "alerts")
	fed := 0
	if err := s.publish(ctx, "flights", "origin", z, func(string) { fed++ }); err != nil {
		return err
	}
	count, perOrigin, worst := 0, map[string]int{}, ""
	last, err := s.watch(ctx, alerts, "flights", func(text string) {
		var a struct {
			Origin string `json:"origin"`
		}
		if json.Unmarshal([]byte(text), &a) != nil {
			return
		}
		if perOrigin[a.Origin]++; perOrigin[a.Origin] > perOrigin[worst] {
			worst = a.Origin
		}
		count++
		s.shown(count, "alert "+text)
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\n%d flights in, %d alerts out at %d airports in %.1f s; %s has the most (%d).\n",
		fed, count, len(perOrigin), last.Sub(started).Seconds(), worst, perOrigin[worst])
	return s.stay(ctx, alerts, func(text string) { fmt.Fprintln(s.out, "alert", text) }, `
  inspect the pipeline and its output
    WEIR pipeline status flights
    WEIR topic read alerts --from start --until-end
`)
}

// shown prints the first alerts only, for the summary to stay in sight.
func (s *stage) shown(number int, line string) {
	const most = 25
	if number <= most {
		fmt.Fprintln(s.out, line)
	} else if number == most+1 {
		fmt.Fprintln(s.out, "…")
	}
}
