package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/plan/frontend"
)

// creationWindow is how soon after the creation of a resource earlier operators created its pipeline.
const creationWindow = time.Minute

type pipelineSpec struct {
	File              string `json:"file,omitempty"`
	Suspend           bool   `json:"suspend,omitempty"`
	Backfill          bool   `json:"backfill,omitempty"`
	AllowDroppedState bool   `json:"allowDroppedState,omitempty"`
}

// pipelineKind reconciles Pipeline resources.
type pipelineKind struct {
	api    weirv1connect.PipelineServiceClient
	listed map[string][]*weirv1.Pipeline // by namespace
}

func (*pipelineKind) plural() string { return "pipelines" }

// timeout is long, because planning can query external systems and compile modules.
func (*pipelineKind) timeout() time.Duration { return 2 * time.Minute }

func fileOf(t *task) string { return string(frontend.Named([]byte(t.Spec.File), t.name)) }

// target takes the namespace of a pipeline file into account, because Weir prefers it to the default namespace.
func (*pipelineKind) target(t *task) (namespace, name string) {
	namespace = cmp.Or(t.Spec.Namespace, defaultNamespace)
	if text := []byte(t.Spec.File); namespace == defaultNamespace && !frontend.IsSQL(text) {
		file, problems := frontend.Parse(nil, text).Pipeline()
		if len(problems) > 0 {
			return cmp.Or(t.own.Namespace, namespace), t.Metadata.Name // validate rejects the file
		}
		namespace = cmp.Or(file.Namespace.Value, namespace)
	}
	return namespace, t.Metadata.Name
}

func (k *pipelineKind) find(ctx context.Context, t *task, fresh bool) (*object, error) {
	all, ok := k.listed[t.namespace]
	if fresh || !ok {
		list, err := k.api.ListPipelines(ctx, connect.NewRequest(&weirv1.ListPipelinesRequest{Namespace: t.namespace}))
		if err != nil {
			return nil, fmt.Errorf("list pipelines: %w", err)
		}
		if k.listed == nil {
			k.listed = map[string][]*weirv1.Pipeline{}
		}
		all = list.Msg.GetPipelines()
		k.listed[t.namespace] = all
	}
	var p, backfill *weirv1.Pipeline
	for _, one := range all {
		switch t.name {
		case one.GetName():
			p = one
		case one.GetReplaces():
			backfill = one
		}
	}
	if p == nil {
		return nil, nil
	}
	return &object{uid: p.GetUid(), successor: backfill.GetUid(), origin: p.GetOriginUid(), revision: p.GetRevision(), created: p.GetCreated().AsTime(), pipeline: p, backfill: backfill}, nil
}

func (k *pipelineKind) matches(ctx context.Context, t *task) (bool, error) {
	current, err := k.api.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: t.namespace, Name: t.name}))
	if err != nil {
		return false, err
	}
	if current.Msg.GetFile() == fileOf(t) {
		return true, nil
	}
	// Weir adds inferred columns and table definitions to the file that it stores, so compare the plans.
	diff, err := k.api.DiffPipeline(ctx, connect.NewRequest(&weirv1.DiffPipelineRequest{Namespace: t.namespace, File: fileOf(t)}))
	if err != nil {
		if rejected(err) {
			err = nil
		}
		return false, err
	}
	changesState := slices.ContainsFunc(diff.Msg.GetState(), func(c *weirv1.StateChange) bool { return c.GetKind() != weirv1.StateChange_KIND_KEPT })
	return diff.Msg.GetName() == t.name && len(diff.Msg.GetGraph()) == 0 && !changesState, nil
}

// inherit does not trust the status, because earlier operators reported any pipeline with the resource's name.
func (k *pipelineKind) inherit(ctx context.Context, t *task) (bool, error) {
	applied, err := k.matches(ctx, t)
	if err == nil && !applied {
		applied, err = k.ranBefore(ctx, t)
	}
	if applied && !t.changed() {
		t.own.Spec = t.Spec.digest() // applying it again would revert changes that were made with the CLI
	}
	// If the last edit was rejected, only the time of creation connects the two.
	age := t.object.created.Sub(t.Metadata.CreationTimestamp)
	return applied || err == nil && t.Metadata.Generation > 1 && age >= 0 && age <= creationWindow, err
}

// ranBefore reports whether a retained revision has the resource's file, followed at most by table definitions.
func (k *pipelineKind) ranBefore(ctx context.Context, t *task) (bool, error) {
	all, err := k.revisions(ctx, t, 0)
	if err != nil {
		return false, err
	}
	for _, r := range all {
		one, err := k.revisions(ctx, t, r.GetRevision())
		if err != nil {
			return false, err
		}
		if len(one) == 1 && (one[0].GetFile() == fileOf(t) || strings.HasPrefix(one[0].GetFile(), fileOf(t)+"\n;\n")) {
			return true, nil
		}
	}
	return false, nil
}

// revisions returns one revision with its file, or all retained revisions if number is 0.
func (k *pipelineKind) revisions(ctx context.Context, t *task, number uint64) ([]*weirv1.PipelineRevision, error) {
	list, err := k.api.ListRevisions(ctx, connect.NewRequest(&weirv1.ListRevisionsRequest{Namespace: t.namespace, Name: t.name, Revision: number}))
	if connect.CodeOf(err) == connect.CodeNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return list.Msg.GetRevisions(), nil
}

func (k *pipelineKind) validate(ctx context.Context, t *task) error {
	valid, err := k.api.ValidatePipeline(ctx, connect.NewRequest(&weirv1.ValidatePipelineRequest{Namespace: t.namespace, File: fileOf(t)}))
	if err != nil {
		return err
	}
	if problems := valid.Msg.GetProblems(); len(problems) > 0 {
		p := problems[0]
		return rejection("line %d, column %d: %s", p.GetLine(), p.GetColumn(), strings.TrimSuffix(p.GetMessage()+"; "+p.GetHint(), "; "))
	}
	if given := valid.Msg.GetName(); given != t.name {
		return rejection("pipeline name %s in the file does not match resource name %s; use the same name for both", given, t.name)
	}
	return nil
}

func (k *pipelineKind) apply(ctx context.Context, t *task) error {
	request := &weirv1.ApplyPipelineRequest{Namespace: t.namespace, File: fileOf(t), Stopped: t.Spec.Suspend && (t.object == nil || t.changed())}
	if t.Spec.Backfill && t.object != nil {
		// With an unchanged file, a backfill would recompute all results whenever another field changes.
		same, err := k.matches(ctx, t)
		if err != nil {
			return err
		}
		request.Backfill = !same
	}
	applied, err := k.api.ApplyPipeline(ctx, connect.NewRequest(request))
	if connect.CodeOf(err) == connect.CodeFailedPrecondition && t.Spec.AllowDroppedState {
		if t.own.Dropped {
			return rejection("spec.allowDroppedState was used by an earlier change; remove it and set it again to accept this one: %s", explain(err))
		}
		request.AllowDroppedState = true
		applied, err = k.api.ApplyPipeline(ctx, connect.NewRequest(request))
	}
	if err != nil {
		return err
	}
	if t.object == nil && applied.Msg.GetDiff().GetExists() {
		return errReplaced
	}
	p := applied.Msg.GetPipeline()
	t.own.Dropped, t.own.Backfill = t.own.Dropped || request.GetAllowDroppedState(), p.GetReplaces() != ""
	if t.own.Backfill {
		t.own.Successor = p.GetUid()
	} else {
		t.own.UID, t.own.Revision = p.GetUid(), p.GetRevision()
	}
	return nil
}

func (k *pipelineKind) control(ctx context.Context, t *task) (err error) {
	switch stopped := t.object.pipeline.GetDesired() == "stopped"; {
	case t.Spec.Suspend && !stopped:
		_, err = k.api.StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Namespace: t.namespace, Name: t.name}))
	case !t.Spec.Suspend && stopped:
		_, err = k.api.ResumePipeline(ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Namespace: t.namespace, Name: t.name}))
	default:
		return nil
	}
	if err == nil {
		t.object, err = k.find(ctx, t, true)
	}
	return err
}

func (k *pipelineKind) describe(ctx context.Context, t *task) (outcome, error) {
	p, owned := t.object.pipeline, t.object.uid == t.own.UID
	switch b := t.object.backfill; {
	case owned && t.own.Backfill && b == nil:
		return outcome{state: stateRefused, message: "the backfill was canceled, so the previous revision is still deployed"}, nil
	case owned && t.own.Backfill:
		return outcome{state: "backfilling", message: cmp.Or(b.GetError(), "for progress, run weir pipeline status "+b.GetName()), busy: true}, nil
	case owned && t.own.Revision != 0 && t.own.Revision != p.GetRevision():
		applied, err := k.revisions(ctx, t, t.own.Revision)
		if err != nil {
			return outcome{}, err
		}
		if len(applied) == 1 && applied[0].GetFailed() != "" {
			return outcome{state: "rolled-back", message: fmt.Sprintf("revision %d failed and was rolled back: %s", t.own.Revision, applied[0].GetFailed())}, nil
		}
	}
	return describeJob(p, t.Spec.Suspend), nil
}

// describeJob compares the state of a pipeline with the state that its resource asks for.
func describeJob(p *weirv1.Pipeline, suspend bool) outcome {
	o := outcome{state: p.GetState(), message: p.GetError()}
	switch {
	case p.GetAsleepSince() != nil:
		o.state = "asleep"
	case o.state == "running" && p.GetRunningRevision() != p.GetRevision():
		o.state = "updating"
	}
	stopped := p.GetDesired() == "stopped"
	o.busy = !slices.Contains([]string{"running", "asleep", "stopped", "failed", "finished"}, o.state)
	switch {
	case stopped && !suspend:
		o.message = cmp.Or(o.message, "the pipeline was stopped outside Kubernetes; run weir pipeline resume, or change the spec")
	case !stopped && suspend:
		o.message = cmp.Or(o.message, "the pipeline was started outside Kubernetes; run weir pipeline stop, or change the spec")
	case stopped:
		o.ready, o.busy = atRest(p) && o.state != "failed", !atRest(p)
	default:
		o.ready = slices.Contains([]string{"running", "asleep", "finished"}, o.state)
	}
	return o
}

func atRest(p *weirv1.Pipeline) bool {
	return slices.Contains([]string{"stopped", "failed", "finished", "created"}, p.GetState())
}

// remove stops the pipeline and deletes it once it has stopped. A backfill must be deleted before its pipeline.
func (k *pipelineKind) remove(ctx context.Context, t *task) (done bool, err error) {
	if t.Spec.DeletionPolicy == policyRetain {
		return true, nil
	}
	p := cmp.Or(t.object.backfill, t.object.pipeline)
	request := func(validateOnly bool) error {
		_, err := k.api.DeletePipeline(ctx, connect.NewRequest(&weirv1.DeletePipelineRequest{
			Namespace: t.namespace, Name: p.GetName(), AcceptDataLoss: t.Spec.DeletionPolicy == policyDiscard, ValidateOnly: validateOnly,
		}))
		if refused, ok := errors.AsType[*connect.Error](err); ok && refused.Code() == connect.CodeFailedPrecondition {
			return rejection("%s; wait, or set spec.deletionPolicy to %s or %s", refused.Message(), policyDiscard, policyRetain)
		}
		return err
	}
	switch {
	case p.GetDesired() != "stopped":
		if err = request(true); err == nil { // a stopped pipeline could not finish its work
			_, err = k.api.StopPipeline(ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Namespace: t.namespace, Name: p.GetName()}))
		}
	case atRest(p):
		err = request(false)
		delete(k.listed, t.namespace)
		return err == nil && t.object.backfill == nil, err
	}
	return false, err
}
