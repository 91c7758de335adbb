package metamorphic

import (
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// split is a partition of a topic.
type split struct {
	topic     string
	partition int
}

// storedEvent is an event with the range of its records.
type storedEvent struct {
	model.Event
	split
	from, to int
}

// compareCheckpoint compares each view and sink with its query over the input up to the positions of the last checkpoint.
// single reports that the sinks have published only this checkpoint since the last call.
func (r *workerRun) compareCheckpoint(single bool) *failure {
	o := r.c.Options
	forgets := slices.ContainsFunc(r.c.Steps, func(s scenario.Step) bool { return s.Action == scenario.Forget })
	if o.PlanVersion == 2 || o.TTL == scenario.ShortTTL || o.TTL == scenario.LongTTL || forgets {
		return nil
	}
	plan := physical.LoadPlan(r.graph)
	for i, q := range r.c.Queries {
		name := names.Output(i)
		changes := r.destination(name).written()
		fresh := changes[r.compared[name]:]
		r.compared[name] = len(changes)
		ev := r.evaluatorAt(outputNode(plan, name))
		if ev == nil || q.ReadsClock() || q.Relation.Has(model.OnTime) || !q.Specified(ev) {
			r.reached("skipped checkpoint")
			continue
		}
		if r.reached("compared checkpoint"); q.Output == scenario.View {
			changes = r.viewRows(name)
		}
		got, f := contents(q, changes)
		if f == nil {
			f = compareRows(name, q.Relation.Types, got, q.Rows(ev))
		}
		if f == nil && single && o.TTL == "" {
			f = checkNetChanges(q, fresh, got)
		}
		if f != nil {
			return failf(f.symptom+" at a checkpoint", "after %d of %d events: %s", len(ev.Events), len(r.stored), f.details)
		}
	}
	return nil
}

// checkNetChanges requires that a checkpoint of a join inserts only rows that are in its result.
func checkNetChanges(q scenario.Query, changes []change, result []model.Row) *failure {
	retracts := slices.ContainsFunc(changes, func(c change) bool { return c.Retracts })
	if !retracts || !q.Relation.Has(model.Join, model.Exists, model.Subquery) {
		return nil
	}
	present := map[string]bool{}
	for _, row := range result {
		present[model.Key(row)] = true
	}
	for _, c := range changes {
		if !c.Retracts && !present[model.Key(c.Row)] {
			return failf("intermediate row", "%.400s", model.Key(c.Row))
		}
	}
	return nil
}

func topicOf(n *physical.Node) string {
	topic, _ := lineage.ConnectorOf(n.Stored).Options["topic"].(string)
	return path.Base(topic)
}

func outputNode(p *physical.Plan, name string) *physical.Node {
	return p.Nodes[slices.IndexFunc(p.Nodes, func(n *physical.Node) bool {
		c, _ := n.Config.(view.Config)
		return c.Name == name || n.Kind == sink.Kind && topicOf(n) == name
	})]
}

// evaluatorAt returns an evaluator of the input that has reached an output. It returns nil if the positions do not
// determine the result, because rows wait for something else, or because two sources read one topic at different speeds.
func (r *workerRun) evaluatorAt(output *physical.Node) *model.Evaluator {
	read, seen := map[split]int{}, map[*physical.Node]bool{}
	for queue := []*physical.Node{output}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if buffersRows(n) || n.Kind == source.Kind && !r.addPositions(n, read) {
			return nil
		}
		for _, from := range n.Producers {
			if !seen[from.Node] {
				queue, seen[from.Node] = append(queue, from.Node), true
			}
		}
	}
	ev := r.c.Evaluator(time.Now(), functions())
	ev.Events, ev.Tables = nil, slices.Clone(ev.Tables)
	for i := range ev.Tables {
		ev.Tables[i].Rows = nil // they are among the stored events
	}
	for _, e := range r.stored {
		switch at := read[e.split]; {
		case e.from < at && at < e.to:
			return nil // between the two records of an update
		case e.to <= at && e.Row[model.ID].(int64) >= 0: // queries omit the sentinels
			ev.Events = append(ev.Events, e.Event)
		}
	}
	return ev
}

// buffersRows reports whether rows can wait in an operator for a watermark, the end of an input, or an external system.
func buffersRows(n *physical.Node) bool {
	d := registry.Of(n.Kind)
	return d.External != registry.NoExternal || d.Final != nil && (d.Final(n.Stored.Config, 0) || d.Final(n.Stored.Config, 1))
}

// addPositions adds the positions of a source, and reports whether they agree with those of the other sources.
func (r *workerRun) addPositions(n *physical.Node, read map[split]int) bool {
	var items []snapshot.Item
	for _, ref := range r.Last.Items(n.Stored.ID, snapshot.KindSplit) {
		item, err := snapshot.OpenItem(r.t.Context(), r.Blobs, ref)
		if err != nil {
			r.t.Fatal(err)
		}
		items = append(items, item)
	}
	unfinished, err := source.SplitPositions(items)
	if err != nil {
		r.t.Fatal(err)
	}
	topic := r.topics[topicOf(n)]
	if topic == nil { // VALUES
		return len(items) > 0 && len(unfinished) == 0
	}
	for partition, records := range topic.partitions {
		id, s := strconv.Itoa(partition), split{topic.name, partition}
		position, open := unfinished[id]
		at, _ := strconv.Atoi(string(position))
		if !open && slices.ContainsFunc(items, func(item snapshot.Item) bool { return item.Key == id }) {
			at = len(records)
		}
		if other, known := read[s]; known && other != at {
			return false
		}
		read[s] = at
	}
	return true
}
