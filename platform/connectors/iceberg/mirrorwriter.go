package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A step is one commit to a mirrored table: consecutive changes, or one other event. Its number, which consists of its
// checkpoint and its index, becomes the table's mark. Changes are applied only if the mark has reached the previous step.
// A table that has missed a step, or was rolled back or replaced, therefore stays stopped even if the job restarts.
//
// A transaction has one chunk of events per step, followed by the JSON list of its tableSteps.
const stepBits = 20

type tableSteps struct {
	Table    string `json:"table"`
	Steps    int    `json:"steps"`
	Previous uint64 `json:"previous,omitempty"`
}

func stepNumber(checkpoint uint64, index int) uint64 { return checkpoint<<stepBits + uint64(index) }

// tableEvents are the buffered steps of a table.
type tableEvents struct {
	steps    [][]byte
	changing bool // the last step consists of changes
}

// mirrorWriter buffers events until a commit is due. Until then, checkpoints store them.
type mirrorWriter struct {
	sink    *mirrorSink
	id      connector.WriterID
	decoder mirror.Decoder
	encoder *mirror.Encoder

	last     map[string]uint64 // the last prepared step of each table
	header   []byte            // the encoded mirrorHeader; nil after a change
	open     map[string]*tableEvents
	bytes    int
	since    time.Time
	finished bool
}

type mirrorHeader struct {
	Writer       string            `json:"writer"`
	Last         map[string]uint64 `json:"last"`
	Predecessors []string          `json:"predecessors,omitempty"`
}

// Hooks implements connector.HookProvider.
func (w *mirrorWriter) Hooks() connector.WriterHooks {
	return connector.WriterHooks{Ripe: w.Ripe, Finish: w.Finish}
}

func (w *mirrorWriter) Write(b *batch.Batch) error {
	if w.bytes == 0 {
		w.since, w.finished = time.Now(), false
	}
	return w.decoder.Each(b, func(e mirror.Event) error {
		if e.Action == mirror.Expire {
			w.sink.Expire(e)
			return nil
		}
		if err := w.encoder.Append(e, 0); err != nil {
			return err
		}
		event := w.encoder.Finish("", 0)
		defer event.Release()
		t := w.open[e.Table.Name]
		if t == nil {
			t = &tableEvents{}
			w.open[e.Table.Name] = t
		}
		if !t.changing || e.Action != mirror.Change {
			t.steps = append(t.steps, nil)
		}
		step := &t.steps[len(t.steps)-1]
		before := len(*step)
		*step, t.changing = rowbuffer.Append(*step, event), e.Action == mirror.Change
		w.bytes += len(*step) - before
		return nil
	})
}

// Buffered implements connector.Buffer.
func (w *mirrorWriter) Buffered() int {
	if w.bytes < min(w.sink.cfg.CommitBytes, MaxOpenBytes) {
		return 0
	}
	return w.bytes
}

func (w *mirrorWriter) due() bool {
	return w.bytes > 0 && (w.finished || w.Buffered() > 0 || time.Since(w.since) >= w.sink.cfg.CommitEvery)
}

// Ripe implements connector.WriterHooks.Ripe.
func (w *mirrorWriter) Ripe() bool { return w.due() || w.sink.Unsaved() }

// Finish implements connector.WriterHooks.Finish.
func (w *mirrorWriter) Finish() { w.finished = true }

func (w *mirrorWriter) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if !w.due() {
		return t, nil
	}
	var tables []tableSteps
	for _, name := range slices.Sorted(maps.Keys(w.open)) {
		steps := w.open[name].steps
		tables, t.Chunks = append(tables, tableSteps{name, len(steps), w.last[name]}), append(t.Chunks, steps...)
		w.last[name] = stepNumber(checkpoint, len(steps)-1)
	}
	clear(w.open)
	list, err := json.Marshal(tables)
	t.Chunks, w.bytes, w.header = append(t.Chunks, list), 0, nil
	return t, err
}

var newline = []byte{'\n'}

// State returns a line with the mirrorHeader, a line with the stale tables, and the buffered events.
func (w *mirrorWriter) State() []byte {
	if w.header == nil {
		w.header, _ = json.Marshal(mirrorHeader{w.id.String(), w.last, w.sink.predecessors}) // strings and integers cannot fail
	}
	parts := [][]byte{w.header, newline, w.sink.Save(), newline}
	for _, name := range slices.Sorted(maps.Keys(w.open)) {
		parts = append(parts, w.open[name].steps...)
	}
	return slices.Concat(parts...)
}

func (w *mirrorWriter) Restore(state []byte) error {
	var header mirrorHeader
	parts := bytes.SplitN(state, newline, 3)
	if len(parts) < 3 || json.Unmarshal(parts[0], &header) != nil || w.sink.Load(parts[1]) != nil {
		return fmt.Errorf("cannot restore writer %s: its state is corrupt", w.id)
	}
	if header.Writer == w.id.String() { // a pipeline that starts from a savepoint has its own marks
		maps.Copy(w.last, header.Last)
	} else {
		header.Predecessors = append(header.Predecessors, header.Writer)
	}
	w.sink.mu.Lock()
	w.sink.predecessors = header.Predecessors
	w.sink.mu.Unlock()
	return rowbuffer.Each(parts[2], mirror.Events, w.Write)
}

func (*mirrorWriter) Flush(context.Context) error { return nil }

func (*mirrorWriter) Recycle(connector.Transaction) {}

func (*mirrorWriter) Close() error { return nil }
