package diagnose

import (
	"strings"
	"time"
)

// Workflows describes the suspended handlers of a pipeline.
type Workflows struct {
	Suspended, Paused      map[string]int64 // by function type; no handler is in both
	PausedAddress, Failure string           // of any paused handler
	Deadlock               []WorkflowCall   // a cycle
	Unanswered             WorkflowCall     // the oldest whose callee is not suspended
	Unreadable             string
}

// WorkflowCall is a pending call without a timeout.
type WorkflowCall struct {
	Caller, Callee string
	Since          time.Time
}

const (
	unansweredAfter = time.Minute
	maxCycleShown   = 8
)

func (f *Facts) workflows() (out []Cause) {
	w := &f.Workflows
	if w.Unreadable != "" {
		return []Cause{{Kind: CannotStore, Text: sentence("The workflows cannot be checked: %s", w.Unreadable)}}
	}
	if len(w.Deadlock) > 0 {
		var callees []string
		for _, c := range w.Deadlock[:min(len(w.Deadlock), maxCycleShown)] {
			callees = append(callees, c.Callee)
		}
		first := w.Deadlock[0]
		out = append(out, Cause{
			Kind: WorkflowDeadlock, Since: first.Since, Key: first.Caller, Do: "cancel one of them with weir function workflow cancel ADDRESS, and give the calls a timeout",
			Text: sentence("Workflows are deadlocked: %s awaits %s", first.Caller, strings.Join(callees, ", which awaits ")),
		})
	}
	var paused int64
	for _, n := range w.Paused {
		paused += n
	}
	if paused > 0 {
		failure, _, _ := strings.Cut(w.Failure, "\n")
		out = append(out, Cause{
			Kind: WorkflowPaused, Key: w.PausedAddress, Do: "list them with weir function workflow list --paused, and then retry or cancel them",
			Text: sentence("%s paused after a failure, such as %s: %s", many(paused, "workflow is", "workflows are"), w.PausedAddress, failure),
		})
	}
	if c := w.Unanswered; c.Caller != "" && f.Now.Sub(c.Since) >= unansweredAfter {
		out = append(out, Cause{
			Kind: CallUnanswered, Since: c.Since, Key: c.Caller, Do: "if no reply will follow, cancel the workflow, and give the call a timeout",
			Text: sentence("Workflow %s awaits a reply from %s, which has no suspended handler", c.Caller, c.Callee),
		})
	}
	return out
}
