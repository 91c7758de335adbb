package pipelines

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/logbook"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// logLines is how many lines one answer holds.
const logLines = 500

// Stop says that a pipeline is to stop. Its last checkpoint and the output that
// belongs to it take their time: its state tells when it has.
func (s *Service) Stop(ctx context.Context, r *weirv1.StopPipelineRequest) (*weirv1.StopPipelineResponse, error) {
	now, err := s.Control("stop", r.GetNamespace(), r.GetName(), func(p *catalog.Pipeline) (*weirv1.Pipeline, error) {
		return s.desire(ctx, p, &catalog.SetDesired{Desired: catalog.DesiredStopped})
	})
	if err != nil {
		return nil, err
	}
	if r.GetForce() {
		s.Options.Interrupt(now.GetUid())
	}
	return &weirv1.StopPipelineResponse{Pipeline: now}, nil
}

// Control calls change with the pipeline that has a name. If a backfill takes over the name meanwhile, Control calls change
// again with that pipeline.
func (s *Service) Control(what, namespace, name string, change func(*catalog.Pipeline) (*weirv1.Pipeline, error)) (*weirv1.Pipeline, error) {
	before := s.Catalog()
	p, err := s.Find(what, namespace, name)
	if err != nil {
		return nil, err
	}
	if err := failpoint.Hit(failpoint.NameResolved); err != nil {
		return nil, err
	}
	out, err := change(p)
	if next, ok := before.Successor(p); ok {
		if now, ok := s.Catalog().Pipeline(next.UID); ok && now.Name == p.Name {
			return change(now)
		}
	}
	return out, err
}

// ResumePipeline starts a pipeline that does not run, from its last checkpoint or an older one.
func (s *Service) ResumePipeline(ctx context.Context, p *catalog.Pipeline, r *weirv1.ResumePipelineRequest) (*weirv1.Pipeline, error) {
	from := catalog.StartFrom{Checkpoint: r.GetFromCheckpoint(), AllowDuplicates: r.GetAllowDuplicates()}
	if last := p.Job.Last; from.Checkpoint == 0 || last != nil && from.Checkpoint == last.ID {
		from = catalog.StartFrom{AllowDuplicates: p.Repeats && from.AllowDuplicates} // where it starts anyway
		if last != nil && last.Logged && AtRest(p) && r.GetDoubt() == weirv1.ResumePipelineRequest_DOUBT_UNSPECIFIED {
			from.Checkpoint = last.ID // selects the bucket's copy, if the job still refers to the checkpoint log
		}
	} else if !from.AllowDuplicates {
		return nil, problem.Hint(problem.Refuse(ErrRefused, "cannot resume pipeline %s from checkpoint %d: output published after that checkpoint would be duplicated", p.Name, from.Checkpoint),
			"add --allow-duplicates if consumers tolerate duplicates, or resume without a checkpoint ID")
	}
	if p.Repeats && !from.AllowDuplicates {
		return nil, problem.Hint(problem.Refuse(ErrRefused, "cannot resume pipeline %s: it kept running after the backup from which it was restored, so its sinks would receive duplicates of the later output", p.Name),
			"remove that output or accept the duplicates, and run weir pipeline resume %s --allow-duplicates", p.Name)
	}
	if from != (catalog.StartFrom{}) && !AtRest(p) {
		err := problem.Refuse(ErrRefused, "cannot resume pipeline %s from checkpoint %d: the job is %s and must be stopped first", p.Name, from.Checkpoint, p.Shown())
		return nil, problem.Hint(err, "run weir pipeline stop %s, which waits until the job has stopped, then retry", p.Name)
	}
	doubt, err := doubtOf(r, p)
	if err != nil {
		return nil, err
	}
	if r.GetAcceptDataLoss() && (!AtRest(p) || p.Job.Last == nil) {
		return nil, problem.Hint(problem.Refuse(ErrRefused, "cannot resume pipeline %s: only a stopped or failed job that has a checkpoint can accept lost output", p.Name), "omit --accept-data-loss")
	}
	now, err := s.desire(ctx, p, &catalog.SetDesired{Desired: catalog.DesiredRunning, From: from, Doubt: doubt, AcceptLoss: r.GetAcceptDataLoss(),
		AcceptRepeats: r.GetAllowDuplicates() && p.Job.HasLaterOutput()})
	if from.Checkpoint != 0 && errors.Is(err, catalog.ErrNotFound) {
		err = problem.Hint(err, "run weir checkpoint list %s to see the retained checkpoints", p.Name)
	}
	return now, err
}

// doubtOf reads what is decided about output in doubt, where there may be some.
func doubtOf(r *weirv1.ResumePipelineRequest, p *catalog.Pipeline) (catalog.Doubt, error) {
	d, ok := doubts[r.GetDoubt()]
	switch {
	case !ok:
		return "", problem.Refuse(ErrRefused, "cannot resume pipeline %s: unknown action %d for resolving in-doubt output", p.Name, r.GetDoubt())
	case d != "" && p.Job.State.Active():
		return "", problem.Hint(problem.Refuse(ErrRefused, "cannot resume pipeline %s: the job is %s and publishes its pending output automatically", p.Name, p.Job.State), "omit --assume-published and --publish-again")
	case d != "" && !p.Job.Unpublished():
		return "", problem.Hint(problem.Refuse(ErrRefused, "cannot resume pipeline %s: there is no in-doubt output", p.Name), "omit --assume-published and --publish-again")
	}
	return d, nil
}

var doubts = map[weirv1.ResumePipelineRequest_Doubt]catalog.Doubt{
	weirv1.ResumePipelineRequest_DOUBT_UNSPECIFIED:      "",
	weirv1.ResumePipelineRequest_DOUBT_ASSUME_PUBLISHED: catalog.AssumePublished,
	weirv1.ResumePipelineRequest_DOUBT_PUBLISH_AGAIN:    catalog.PublishAgain,
}

func (s *Service) desire(ctx context.Context, p *catalog.Pipeline, c *catalog.SetDesired) (*weirv1.Pipeline, error) {
	c.At, c.UID = s.Now(), p.UID
	if _, err := s.Options.Node.Propose(ctx, c); err != nil {
		return nil, err
	}
	state := s.Catalog()
	now, ok := state.Pipeline(p.UID)
	if !ok {
		return nil, problem.Refuse(catalog.ErrConflict, "pipeline %s was deleted concurrently", p.Name)
	}
	return s.Describe(state, now), nil
}

// Delete removes a pipeline that does not run, with its state and checkpoints.
func (s *Service) Delete(ctx context.Context, r *weirv1.DeletePipelineRequest) (*weirv1.DeletePipelineResponse, error) {
	p, err := s.Find("delete", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	if Runs(p) && !r.GetValidateOnly() {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot delete pipeline %s: its job is %s", p.Name, p.Shown()), "stop the pipeline first: weir pipeline stop %s", p.Name)
	}
	if !r.GetAcceptDataLoss() {
		if err := s.CheckDeletion(ctx, p, "weir pipeline delete --accept-data-loss"); err != nil {
			return nil, err
		}
	}
	if r.GetValidateOnly() {
		return &weirv1.DeletePipelineResponse{}, nil
	}
	// First, so that after a crash the pipeline is there to be deleted again.
	if err := s.DropFunctionTopics(ctx, p.Namespace, p.Name); err != nil {
		return nil, fmt.Errorf("cannot delete pipeline %s: %w", p.Name, err)
	}
	warnings, err := s.Remove(ctx, p)
	if err != nil {
		return nil, err
	}
	return &weirv1.DeletePipelineResponse{Warnings: warnings}, nil
}

// Remove takes a pipeline out of the catalog, and then what was left of it.
func (s *Service) Remove(ctx context.Context, p *catalog.Pipeline) (warnings []string, err error) {
	g, err := s.Graph(ctx, p)
	if err != nil {
		g = nil // it may be damaged, and then nothing tells what its sources hold
	}
	past := s.PastGraphs(ctx, p)
	if _, err := s.Options.Node.Propose(ctx, &catalog.DeletePipeline{At: s.Now(), UID: p.UID, Inserts: s.droppedInserts(p, g)}); err != nil {
		return nil, err
	}
	s.Options.Logs.Forget(catalog.Key(p.Namespace, p.Name))
	if s.Options.Release != nil && g != nil {
		warnings = s.Options.Release(ctx, p, g, past)
	}
	if s.Options.Deleted != nil {
		if err := s.Options.Deleted(ctx, p.UID); err != nil {
			return nil, problem.Hint(fmt.Errorf("pipeline %s was deleted, but some of its files were not: %w", p.Name, err), "the remaining files are harmless but use disk space; run weir doctor to check the storage")
		}
	}
	return warnings, nil
}

// Logs gives the lines of a pipeline that are kept and, with follow, those that come until ctx ends.
func (s *Service) Logs(ctx context.Context, r *weirv1.LogsRequest, send func(*weirv1.LogsResponse) error) error {
	p, err := s.Find("read logs of", r.GetNamespace(), r.GetName())
	if err != nil {
		return err
	}
	key, tail := catalog.Key(p.Namespace, p.Name), int(r.GetTail())
	if !r.GetFollow() {
		return sendLines(s.Options.Logs.Tail(key, tail), send)
	}
	past, fresh := s.Options.Logs.Follow(ctx, key, tail)
	if err := sendLines(past, send); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case l := <-fresh:
			lines := []logbook.Line{l}
			for more := true; more && len(lines) < logLines; { // what is there goes in one answer
				select {
				case l := <-fresh:
					lines = append(lines, l)
				default:
					more = false
				}
			}
			if err := sendLines(lines, send); err != nil {
				return err
			}
		}
	}
}

func sendLines(lines []logbook.Line, send func(*weirv1.LogsResponse) error) error {
	for len(lines) > 0 {
		n := min(len(lines), logLines)
		out := &weirv1.LogsResponse{}
		for _, l := range lines[:n] {
			out.Lines = append(out.Lines, &weirv1.LogLine{
				Time: timestamppb.New(l.Time), Level: levelName(l), Operator: l.Operator, Task: uint32(max(l.Task, 0)), Text: l.Text,
			})
		}
		if err := send(out); err != nil {
			return err
		}
		lines = lines[n:]
	}
	return nil
}

func levelName(l logbook.Line) string {
	switch {
	case l.Level >= slog.LevelError:
		return "error"
	case l.Level >= slog.LevelWarn:
		return "warn"
	case l.Level >= slog.LevelInfo:
		return "info"
	}
	return "debug"
}
