package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// preview prints the plan with the stored rows that would change.
func (d *deployment) preview(ctx context.Context, format outputFormat) (err error) {
	var document *previewJSON
	if format == formatJSON {
		document = &previewJSON{w: d.env.Stdout}
	}
	if err := d.computePreview(ctx, document); err != nil {
		return err
	}
	if document != nil {
		err = document.end(d.plan)
	} else if d.printPlan(); d.has(listsRows) {
		fmt.Fprintln(d.env.Stdout, "these rows are a sample; to list every differing row in full, add -o json")
	}
	failed := func(o *weirv1.ObjectChange) bool { return o.GetPreview().GetState() == weirv1.ShadowRun_STATE_FAILED }
	if err = cmp.Or(err, d.reportProblems()); err == nil && d.has(failed) {
		return said(ExitFailure)
	}
	return err
}

func listsRows(o *weirv1.ObjectChange) bool {
	for _, out := range o.GetPreview().GetOutputs() {
		if out.GetDifferingKeys() > 0 {
			return true
		}
	}
	return false
}

// computePreview adds the reports to the plan, unless it has a refusal. It writes all rows to document, unless that is nil.
func (d *deployment) computePreview(ctx context.Context, document *previewJSON) error {
	if d.has(func(o *weirv1.ObjectChange) bool { return len(o.GetProblems()) > 0 }) || !d.has(isChanged) {
		return nil
	}
	if err := d.pushModules(ctx); err != nil {
		return err
	}
	p := d.startProgress(waiting("computing the rebuilt results"))
	defer p.end()
	s, err := d.clients.changeSets.PreviewChangeSet(ctx, connect.NewRequest(&weirv1.PreviewChangeSetRequest{Namespace: d.namespace, Deployment: d.request, AllRows: document != nil}))
	if err == nil {
		defer s.Close()
		for err == nil && s.Receive() {
			p.end()
			d.plan.Objects = s.Msg().GetObjects() // the last message contains them
			if document != nil {
				err = document.add(s.Msg().GetRows())
			}
		}
		err = cmp.Or(err, s.Err())
	}
	if err != nil {
		return fmt.Errorf("preview project %s: %w", d.project.manifest.Name, err)
	}
	return nil
}

// previewJSON writes a plan with an additional field that contains the differing rows, one per line, as they arrive. The document of an
// interrupted preview is not valid JSON, so it cannot be mistaken for a complete one.
type previewJSON struct {
	w       io.Writer
	started bool
}

const previewJSONStart = "{\n  \"rows\": ["

func (j *previewJSON) add(rows []*weirv1.PreviewRow) error {
	var b []byte
	for _, row := range rows {
		prefix := ","
		if !j.started {
			prefix, j.started = previewJSONStart, true
		}
		b = appendMessage(append(append(b, prefix...), "\n    "...), row.ProtoReflect())
	}
	_, err := j.w.Write(b)
	return err
}

func (j *previewJSON) end(plan *weirv1.PlanChangeSetResponse) error {
	var fields bytes.Buffer
	if err := printJSON(&fields, plan); err != nil {
		return err
	}
	prefix := "\n  "
	if !j.started {
		prefix = previewJSONStart
	}
	_, err := fmt.Fprintf(j.w, "%s],%s", prefix, bytes.TrimPrefix(fields.Bytes(), []byte("{")))
	return err
}

// previewLines returns the text of a pipeline's report.
func previewLines(p paint, run *weirv1.ShadowRun) []string {
	lines := differenceLines(p, run, "deployed", "new", "")
	for _, note := range run.GetNotes() {
		lines = append(lines, "note: "+note)
	}
	result := "not previewed"
	if state := run.GetState(); state != weirv1.ShadowRun_STATE_NOT_PREVIEWED {
		result = "preview: " + enumWord(state.Descriptor(), state.Number())
	}
	return strings.Split(strings.Join(append(lines, result+": "+run.GetSummary()), "\n"), "\n") // a key can have several rows
}
