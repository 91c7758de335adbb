package source

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// MaxCatchUp is how long barriers wait for the stored backlog; see operator.Context.CatchesUp.
const MaxCatchUp = 15 * time.Minute

// noteCatchUp records when a split has delivered everything that was stored before the source opened.
func (o *Operator) noteCatchUp(s *split, f *fetched) {
	s.backlogRead = s.backlogRead || f.Drained || f.Hold != connector.BeforeHold || !f.Unordered && f.Stored > o.catchUpSince
	if !s.backlogRead && o.catchUpSince != 0 && f.Lag == 0 { // an endless generator without a rate is never drained, and has no backlog
		s.backlogRead = o.replay() == connector.ReplayGenerated
	}
}

// catchingUp reports whether barriers must wait for the stored backlog.
func (o *Operator) catchingUp() bool {
	if o.catchUpSince == 0 {
		return false
	}
	isBehind := func(s *split) bool { return !s.backlogRead && !o.skips(s) }
	if !slices.ContainsFunc(o.splits, isBehind) || o.ctx.Clock()-o.catchUpSince > MaxCatchUp.Microseconds() {
		o.catchUpSince = 0
	}
	return o.catchUpSince != 0
}
