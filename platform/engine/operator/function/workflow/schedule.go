package workflow

import (
	"cmp"

	"github.com/weirstream/weir/platform/record/functions"
)

// setSchedule creates, replaces or removes the schedule of a project. It is idempotent. A handler that has started continues, and a
// run that was started by other means is not changed.
func (a address) setSchedule(c *functions.RunCommand, m *message) error {
	r, err := a.loadRun()
	switch {
	case err != nil:
		return err
	case r == nil || r.Ended():
		if c.Cron != "" {
			_, err = a.createRun(r, c, m)
		}
		return err
	case !r.OfProject() || r.Key == c.Key && r.Due != 0:
		return nil
	}
	r.Key, r.Cron, r.TimeZone = c.Key, c.Cron, c.TimeZone
	if a.moveTimer(timerRun, &r.Due, nextStart(r, a.w.ctx.Clock())); r.Due != 0 {
		return cmp.Or(a.putRecord(stateInbox, scheduledRecord, m.encode()), a.storeRun(r))
	}
	if r.State == functions.WorkflowScheduled {
		return a.endRun(r, functions.WorkflowCanceled)
	}
	return a.storeRun(r)
}
