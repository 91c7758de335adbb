// Package main counts the clicks of each session, which ends after 30 minutes of inactivity. The
// module declares its own pipeline.
package main

import (
	"strings"
	"time"

	"github.com/weirstream/weir/sdk/go"
)

// Click is an input row.
type Click struct {
	UserID    string `weir:"userId"`
	Page      string
	Agent     string
	ClickTime time.Time `weir:"clicktime"`
}

// people filters out robots. SQL could do this too, but a function can contain any logic.
var people = weir.Filter("people", func(c *Click) (bool, error) {
	return !strings.Contains(strings.ToLower(c.Agent), "bot"), nil
})

func init() {
	g := weir.Pipeline("sessions")
	clicks := weir.SourceOf[Click](g, "clicks", weir.Source{Topic: "clicks", EventTime: "clicktime", Lateness: time.Minute})
	visits := g.Apply(people, clicks).
		KeyBy("userId").
		Window(weir.Session(30*time.Minute, "clicktime")).
		Aggregate("visits", weir.Result{Fn: "count", As: "clicks"})
	g.Sink("sessions", visits, weir.Sink{Topic: "sessions", Key: "userId"})
}

func main() {}
