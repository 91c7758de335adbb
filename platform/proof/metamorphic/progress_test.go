package metamorphic

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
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

// progress is what a checkpoint has stored about the operators upstream of an output.
type progress struct {
	model.Progress
	positions   map[split]int
	hasEquijoin bool // unlike an interval join or a batch join, it can emit intermediate rows
}

// waitKinds contains the operators that can store a watermark.
var waitKinds = map[string]model.WaitKind{
	windowagg.Kind: model.GroupWait, sessionagg.Kind: model.GroupWait, groupagg.Kind: model.GroupWait,
	over.Kind: model.OrderWait, rank.Kind: model.OrderWait, match.Kind: model.PatternWait,
	equijoin.Kind: model.WindowWait, equijoin.IntervalKind: model.IntervalWait, temporal.Kind: model.VersionWait,
}

// progressOf returns the progress of an output in the last checkpoint, or the reason why that does not determine its rows.
func (r *workerRun) progressOf(output *physical.Node) (at progress, obstacle outcome) {
	at = progress{Progress: model.Progress{Waits: map[model.WaitKind][]model.Wait{}, EarlyFire: r.c.Options.EarlyFire}, positions: map[split]int{}}
	seen := map[*physical.Node]bool{}
	for queue := []*physical.Node{output}; len(queue) > 0; queue = queue[1:] {
		at.hasEquijoin = at.hasEquijoin || queue[0].Kind == equijoin.Kind
		obstacle = cmp.Or(obstacle, r.addProgress(queue[0], at))
		for _, from := range queue[0].Producers {
			if !seen[from.Node] {
				queue, seen[from.Node] = append(queue, from.Node), true
			}
		}
	}
	return at, obstacle
}

func (r *workerRun) addProgress(n *physical.Node, at progress) (obstacle outcome) {
	switch d := registry.Of(n.Kind); {
	case n.Kind == source.Kind:
		return r.addPositions(n, at.positions)
	case r.ended: // no row may wait any longer
	case d.External == registry.Endpoint:
		entries := entryCounter{}
		if err := snapshot.Restore(r.t.Context(), r.Blobs, r.Last, n.Stored.ID, snapshot.AllGroups(), entries); err != nil {
			r.t.Fatal(err)
		}
		if entries["queue"] > 0 {
			return pendingCalls
		}
	case n.Kind == boundedtable.Kind:
		if len(r.items(n, "read")) == 0 {
			at.Waits[model.TableWait] = []model.Wait{{}}
		}
	case r.c.Options.Mode == scenario.Streaming:
		return r.addWatermark(n, at.Waits)
	case d.Final != nil && d.Final(n.Stored.Config, 0):
		return unfinishedBatch
	}
	return ""
}

// awaitsEnd reports whether all paths to a node of a batch job pass an operator that waits for the end of its input.
func (r *workerRun) awaitsEnd(n *physical.Node) bool {
	d := registry.Of(n.Kind)
	blocks := n.Kind == hashjoin.Kind || len(n.Inputs) == 1 && d.Final != nil && d.Final(n.Stored.Config, 0)
	return len(n.Producers) > 0 && !slices.ContainsFunc(n.Producers, func(from physical.Port) bool {
		return !r.awaitsEnd(from.Node) && (!blocks || !r.readsOpenTopic(from.Node))
	})
}

func (r *workerRun) readsOpenTopic(n *physical.Node) bool {
	if n.Kind == source.Kind {
		topic := r.topics[topicOf(n)]
		return topic != nil && !topic.closed
	}
	return slices.ContainsFunc(n.Producers, func(from physical.Port) bool { return r.readsOpenTopic(from.Node) })
}

// items returns the items of one kind that an operator has in the last checkpoint.
func (r *workerRun) items(n *physical.Node, kind string) (items []snapshot.Item) {
	for _, ref := range r.Last.Items(n.Stored.ID, kind) {
		item, err := snapshot.OpenItem(r.t.Context(), r.Blobs, ref)
		if err != nil {
			r.t.Fatal(err)
		}
		items = append(items, item)
	}
	return items
}

func (r *workerRun) addWatermark(n *physical.Node, waits map[model.WaitKind][]model.Wait) (obstacle outcome) {
	kind, canWait := waitKinds[n.Kind]
	items := r.items(n, trigger.ItemWatermark)
	if !canWait || len(items) == 0 {
		return ""
	}
	if slices.ContainsFunc(items, func(item snapshot.Item) bool { return !slices.Equal(item.Data[0], items[0].Data[0]) }) {
		return unevenTasks
	}
	stored, err := trigger.NewWatermark(1, items)
	if err != nil {
		r.t.Fatal(err)
	}
	interval, _ := n.Config.(equijoin.IntervalConfig)
	if w := (model.Wait{Watermark: stored.Passed(), From: interval.From, To: interval.To}); !slices.Contains(waits[kind], w) {
		waits[kind] = append(waits[kind], w)
	}
	return ""
}

func (r *workerRun) addPositions(n *physical.Node, read map[split]int) (obstacle outcome) {
	items := r.items(n, snapshot.KindSplit)
	unfinished, err := source.SplitPositions(items)
	if err != nil {
		r.t.Fatal(err)
	}
	topic := r.topics[topicOf(n)]
	if topic == nil {
		if len(items) == 0 || len(unfinished) > 0 {
			return unreadValues
		}
		return ""
	}
	for partition, records := range topic.partitions {
		id, s := strconv.Itoa(partition), split{topic.name, partition}
		position, open := unfinished[id]
		at, _ := strconv.Atoi(string(position))
		if !open && slices.ContainsFunc(items, func(item snapshot.Item) bool { return item.Key == id }) {
			at = len(records)
		}
		if other, known := read[s]; known && other != at {
			return unevenSources
		}
		read[s] = at
	}
	return ""
}

// evaluatorAt returns an evaluator of the input up to some positions.
func (r *workerRun) evaluatorAt(read map[split]int) *model.Evaluator {
	ev := r.c.Evaluator(time.Now(), functions())
	ev.Events, ev.Tables = nil, slices.Clone(ev.Tables)
	for i := range ev.Tables {
		if ev.Tables[i].Form != model.External {
			ev.Tables[i].Rows = nil // they are among the stored events
		}
	}
	for _, e := range r.stored {
		switch at := read[e.split]; {
		case e.from < at && at < e.to:
			ev.Events = append(ev.Events, model.Event{Table: e.Table, Row: e.Row, Delete: true}) // only the update-before
		case e.to <= at && e.Row[model.ID].(int64) >= 0: // queries omit the sentinels
			ev.Events = append(ev.Events, e.Event)
		}
	}
	return ev
}
