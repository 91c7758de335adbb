package status

import (
	"context"
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Observe records the events and history of pipelines until ctx is canceled.
func (s *Service) Observe(ctx context.Context) {
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		known := func(uid string) bool { _, ok := s.Catalog().Pipeline(uid); return ok }
		s.history.Keep(ctx, history.OpenLog(s.Options.Topics.Conn()), s.Options.Node.Leads, known, s.Options.Clock, s.Options.Log)
	}()
	state := s.Catalog()
	before := map[string]*catalog.Pipeline{}
	for p := range state.Pipelines("") {
		before[p.UID] = p
	}
	look := func(p *catalog.Pipeline) {
		for _, e := range happened(before[p.UID], p) {
			if e.Kind == history.Failed || e.Kind == history.Restarted {
				if whole := s.failure(ctx, p.Job.Error); whole != nil && whole.At == e.At {
					e.Text = whole.Text
				}
			}
			s.history.Note(p.UID, e)
		}
		before[p.UID] = p
		s.committed(p)
	}
	for u := range s.Options.Node.Watch(ctx, state.Revision) {
		if u.Resync {
			for p := range u.State.Pipelines("") {
				look(p)
			}
			continue
		}
		for _, c := range u.Changes {
			if c.Kind != catalog.KindPipeline {
				continue
			}
			if p, ok := u.State.Pipeline(c.Key); ok {
				look(p)
			} else {
				delete(before, c.Key)
				s.history.Forget(c.Key)
			}
		}
	}
	<-kept
}

// committed records the newest checkpoint of a pipeline that the leader has measured. The measurement follows the
// commit, so this can be the second-newest checkpoint.
func (s *Service) committed(p *catalog.Pipeline) {
	r, ok := s.Options.Report(p.UID)
	if !ok || p.Job.Last == nil {
		return
	}
	for _, c := range p.Job.Checkpoints() {
		if c.ID == r.ID {
			s.history.Committed(p.UID, history.Checkpoint{
				ID: r.ID, Attempt: c.Attempt, Revision: p.Current.Shown(c.Revision), At: c.Time, Took: r.Took, SizeBytes: r.SizeBytes, TotalBytes: r.TotalBytes,
			})
		}
	}
}

// happened returns the events between two states of a pipeline. before is nil for a new pipeline.
func happened(before, now *catalog.Pipeline) (out []history.Event) {
	if before == nil {
		return []history.Event{{Kind: history.Revised, At: now.Created, Revision: now.Current.Shown(now.Current.Number)}}
	}
	note := func(kind history.Kind, at int64, text string) {
		out = append(out, history.Event{Kind: kind, At: at, Text: text, Revision: now.Current.Shown(now.Current.Number), Attempt: now.Job.Attempt})
	}
	was, is := &before.Job, &now.Job
	if r := now.Current.Shown(now.Current.Number); r != before.Current.Shown(before.Current.Number) {
		note(history.Revised, now.Current.Applied, "")
	}
	if l, old := now.Current.Load, before.Current.Load; l != nil && old != nil && l.Since != old.Since && l.Since != 0 {
		note(history.Resized, l.Since, l.Cause)
	}
	if now.Desired != before.Desired {
		kind := history.Resumed
		if now.Desired == catalog.DesiredStopped {
			kind = history.Stopped
		}
		note(kind, max(is.Since, was.Since), "")
	}
	failure := is.Error != nil && is.Error.Class != catalog.ErrorNoFinalCheckpoint && (was.Error == nil || is.Error.At != was.Error.At)
	switch {
	case is.State == catalog.JobFailed && was.State != catalog.JobFailed:
		at, text := is.Since, ""
		if is.Error != nil {
			at, text = is.Error.At, is.Error.Text
		}
		note(history.Failed, at, text)
	case failure:
		note(history.Restarted, is.Error.At, is.Error.Text)
	case is.Restarts > was.Restarts && was.State != catalog.JobRestarting: // otherwise it was already reported with its reason
		note(history.Restarted, is.Since, "a worker was lost")
	case is.State == catalog.JobFinished && was.State != catalog.JobFinished:
		note(history.Finished, is.Since, "")
	}
	return out
}
