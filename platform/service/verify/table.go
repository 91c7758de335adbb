package verify

import (
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// withTable calls use with a sink that has its own connection.
func (e *execution) withTable(t *Target, use func(database.Verifiable) error) error {
	n := e.plan.Node(t.Operator)
	c, err := physical.Load[sink.Config](n.Stored)
	if err != nil {
		return err
	}
	opened, err := e.OpenSink(e.Context, c.Connector, c.Options, inputOf(n), connector.SinkPlan{Mode: c.Mode, Guarantee: connector.ExactlyOnce, Key: c.Key})
	if err != nil {
		return err
	}
	defer opened.Close()
	table, ok := opened.(database.Verifiable)
	if !ok {
		return fmt.Errorf("connector %s cannot read its destination", c.Connector)
	}
	return use(table)
}

// writers returns the names of all writers that a sink can have, by task.
func (e *execution) writers(t *Target) []string {
	names := make([]string, jobgraph.MaxParallelism)
	for task := range names {
		names[task] = connector.WriterID{Pipeline: e.job.UID, Sink: t.Operator, Task: task}.String()
	}
	return names
}

// checkMarks returns an error unless a database contains the output up to the job's checkpoint, and no later output.
func (e *execution) checkMarks(t *Target, found map[string]uint64) error {
	for _, writer := range e.writers(t) {
		switch {
		case found[writer] < t.Marks[writer]:
			return fmt.Errorf("the checkpoint table lacks the mark of checkpoint %d, so the database may have been rolled back", t.Marks[writer])
		case found[writer] > max(t.Marks[writer], e.job.Checkpoint):
			return fmt.Errorf("the table already contains output that follows checkpoint %d; retry", e.job.Checkpoint)
		}
	}
	return nil
}

// copyTable adds the rows of a sink's table to a comparison. It calls opened when it has a snapshot.
func (e *execution) copyTable(t *Target, c *comparison, opened func()) error {
	return e.withTable(t, func(table database.Verifiable) error {
		contents, err := table.OpenSnapshot(e.Context, c.spool.rows.schema, e.writers(t))
		if opened(); err != nil {
			return err
		}
		if err := e.checkMarks(t, contents.Marks); err != nil {
			return err
		}
		c.storage = contents.Storage
		return contents.Read(e.Context, func(b *batch.Batch) error { return c.spool.add(b, actual, 0) })
	})
}

// repair writes the job's corrections.
func (e *execution) repair() ([]*Outcome, error) {
	t := e.job.Targets[0]
	columns := inputOf(e.plan.Node(t.Operator))
	rows, altered, missing := newCodec(columns, columns.Names()), batch.NewBuilder(columns), batch.NewBuilder(columns)
	extra := batch.NewBuilder(rows.schema) // an actual row can have NULL in any column
	for _, c := range e.job.Corrections {
		to, unpack := altered, rows.unpack
		if c.Missing {
			to = missing
		} else if c.Extra {
			to, unpack = extra, rows.unpackDelete
		}
		if err := unpack(c.Row, to); err != nil {
			return nil, err
		}
	}
	stage, _, _ := e.job.Graph.Operator(t.Operator)
	repair := database.Repair{
		Altered: altered.Finish("", 0), Missing: missing.Finish("", 0), Extra: extra.Finish("", 0),
		Writers: e.writers(t), Active: e.writers(t)[:e.job.Graph.Stages[stage].Parallelism],
		CheckMarks: func(found map[string]uint64) error { return e.checkMarks(t, found) },
	}
	defer repair.Altered.Release()
	defer repair.Extra.Release()
	defer repair.Missing.Release()
	out := &Outcome{Report: &weirv1.VerifiedResult{}}
	return []*Outcome{out}, e.withTable(t, func(table database.Verifiable) error {
		rejected, err := table.Repair(e.Context, repair)
		if out.Report.RepairedKeys = uint64(len(e.job.Corrections) - len(rejected)); len(rejected) > 0 {
			out.note("some rows were not repaired (rows: %d): %s", len(rejected), e.explain(rejected[0]))
		}
		return err
	})
}
