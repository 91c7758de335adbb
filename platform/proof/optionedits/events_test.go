package optionedits

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// events can happen before the first edit. Each returns whether edits can follow.
var events = map[string]func(c *scriptCase) (continues bool){
	"": func(*scriptCase) bool { return true },
	"changed history": func(c *scriptCase) bool {
		c.changeHistory()
		c.edit(true)
		return false
	},
	"failed backfill": (*scriptCase).failBackfill,
	"added file":      (*scriptCase).addFileAfterTheEnd,
	"emptied tables":  (*scriptCase).emptyTables,
}

// changeHistory makes the first source differ from what the pipeline has read, so that reading it again gives other rows.
func (c *scriptCase) changeHistory() {
	name, t := c.expand(sourceName(0)), c.current.tables[0]
	switch file := filepath.Join(c.dir, name, fmt.Sprint(firstID)); {
	case t.kind == "cdc" && !t.wide: // the change becomes a dead letter, and a new snapshot lacks the row
		invalid := c.rows[firstID]
		invalid.v = largeValue
		c.write(0, []row{invalid}, 0)
		c.afterBackfill = func() { c.rows[firstID] = invalid }
		c.await(func() (bool, string) { return c.hasRejected(0), "the dead letter" })
	case sourceKinds[t.kind].files && !sourceKinds[t.kind].isBounded && c.oneIn(3):
		c.check(os.Remove(file))
	case sourceKinds[t.kind].files: // the size stays the same
		text, err := os.ReadFile(file)
		c.check(err)
		c.addFile(name, filepath.Base(file), strings.Replace(string(text), `"v":1,`, `"v":2,`, 1))
	case t.kind != "cdc" && c.reaches(isAsleep): // it has read all records
		for _, maxBytes := range []uint64{300, 0} {
			_, err := c.topics.UpdateTopic(c.t.Context(), connect.NewRequest(&weirv1.UpdateTopicRequest{Name: name, MaxBytes: &maxBytes}))
			c.check(err)
		}
	}
}

// hasRejected reports whether a large value of a source is an open dead letter.
func (c *scriptCase) hasRejected(source int) bool {
	letters, err := c.pipelines.ListDeadLetters(c.t.Context(), connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: c.name, Open: true}))
	return err == nil && strings.Contains(letters.Msg.String(), fmt.Sprint(largeValue+source))
}

// failBackfill starts a backfill that fails at an existing row or at a row that arrives while it catches up. The original
// pipeline must report that, and continue unharmed.
func (c *scriptCase) failBackfill() bool {
	failingID := c.idOf(0, 0)
	if c.oneIn(5) {
		failingID = firstID
	}
	request := &weirv1.ApplyPipelineRequest{Backfill: true, File: c.expand(c.current.script()) + fmt.Sprintf(
		"SET 'pipeline.errors' = 'fail'; CREATE MATERIALIZED VIEW %s_failing AS SELECT 1 / (id - %d) AS n FROM %s;", c.name, failingID, c.current.tableName(0))}
	_, err := c.pipelines.ApplyPipeline(c.t.Context(), connect.NewRequest(request))
	if c.t.Logf("a backfill fails at row %d: %v", failingID, err); isRejected(err) {
		return true
	}
	c.check(err)
	c.feed()
	backfill, cutOver := c.name+"-next", false
	c.await(func() (bool, string) {
		if cutOver = len(c.pipelinesOf(backfill)) == 0; cutOver {
			return failingID != firstID, "the failure of a backfill that has taken over"
		}
		original, err := c.pipelines.GetPipeline(c.t.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Name: c.name}))
		c.check(err)
		if status := c.describePipelines(); strings.Contains(status, "rolled back") { // to an earlier round, which then fails again
			c.t.Fatal(status)
		}
		hasFailed := slices.ContainsFunc(c.pipelinesOf(backfill), func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
		return hasFailed && strings.Contains(fmt.Sprint(original.Msg.GetStatus().GetWarnings()), backfill), "a warning about the failed backfill"
	})
	if cutOver { // before the original had read the row
		return false
	}
	c.t.Log(c.describePipelines())
	c.feed()
	c.deletePipelines(backfill)
	c.awaitResults()
	return true
}

// addFileAfterTheEnd adds a file to a source that has finished. A backfill must include it in all maintained results.
func (c *scriptCase) addFileAfterTheEnd() bool {
	appends := func(o output) bool { return sinkKinds[o.sink].appends }
	if !sourceKinds[c.current.tables[0].kind].isBounded || c.current.reads(0, appends) || !c.reaches(isFinished) {
		return true
	}
	before := maps.Clone(c.rows)
	c.write(0, c.nextRows(0), 0)
	if all := c.rows; c.current.reads(0, isTimed) { // its results are final, so a restart must not read the file
		c.rows, c.current.parallelism = before, 3-c.current.parallelism
		_, err := c.apply(c.current, &weirv1.ApplyPipelineRequest{})
		c.check(err)
		c.await(func() (bool, string) {
			return c.settled(c.name) && isFinished(c.pipeline(c.name)), "the end of the input"
		})
		c.awaitResults()
		c.rows = all
	}
	return c.recompute()
}

// emptyTables deletes the rows of the keyed database sinks, which a backfill must restore. The first source can gain a column.
func (c *scriptCase) emptyTables() bool {
	if c.current.tables[0].kind == "cdc" && !c.oneIn(4) {
		c.db.Exec(c.t, c.expand("ALTER TABLE "+sourceName(0)+" ADD unused INT"))
	}
	for _, o := range c.current.outputs {
		switch o.sink {
		case "keyed sqlite":
			c.exec(c.expand("$DIR/"+o.name()+".db"), "DELETE FROM o")
		case "keyed postgres":
			c.db.Exec(c.t, c.expand("DELETE FROM "+o.name()))
		}
	}
	return c.recompute()
}

// recompute backfills the unchanged script. That must make all maintained results right, or be rejected.
func (c *scriptCase) recompute() (accepted bool) {
	_, err := c.apply(c.current, &weirv1.ApplyPipelineRequest{Backfill: true})
	if isRejected(err) {
		return false
	}
	c.check(err)
	c.awaitRevision()
	c.awaitResults()
	return true
}

// paddingRows make a file so large that a pipeline can stop before its end.
const paddingRows = 200_000

// disturb prepares the circumstances of an edit, and reports whether the pipeline has processed all input.
func (c *scriptCase) disturb() (isQuiet bool) {
	disturbance := pickFrom(c.generator, c.theme.disturbances, "asleep", "stopped", "new input", "new input", "none", "none", "none", "none")
	c.t.Log("disturbance:", disturbance)
	switch disturbance {
	case "asleep":
		c.reaches(isAsleep)
	case "within a file":
		c.feedPadded(paddingRows)
		time.Sleep(time.Duration(60+c.IntN(80)) * time.Millisecond)
		c.stop()
		return false
	case "stopped":
		c.stop()
		fallthrough
	case "new input":
		c.feed()
		return false
	}
	return true
}

func (c *scriptCase) stop() {
	c.wasStopped = true
	_, _ = c.pipelines.StopPipeline(c.t.Context(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: c.name})) // it may have finished
	c.await(func() (bool, string) {
		p := c.pipeline(c.name)
		return p.GetState() == "stopped" || isFinished(p), "the stop"
	})
}

func isAsleep(p *weirv1.Pipeline) bool   { return p.GetAsleepSince() != nil }
func isFinished(p *weirv1.Pipeline) bool { return p.GetState() == "finished" }

// reaches reports whether the pipeline reaches a state within a short time.
func (c *scriptCase) reaches(state func(*weirv1.Pipeline) bool) bool {
	for deadline := time.Now().Add(3 * time.Second); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if state(c.pipeline(c.name)) {
			return true
		}
	}
	return false
}
