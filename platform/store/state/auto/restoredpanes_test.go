package auto

import (
	"context"
	"encoding/binary"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

type paneKey struct {
	start int64
	key   string
}

type paneTask struct {
	*panes
	groups snapshot.Groups
}

func (t paneTask) owns(name string) bool {
	first, last := t.groups.Hashes()
	hash := key.Hash([]byte(name))
	return first <= hash && hash <= last
}

// panePipeline counts by key and pane. Its tasks drop panes independently, and only its last checkpoint is kept.
type panePipeline struct {
	t      *testing.T
	random *rand.Rand
	where  Options
	store  *memblob.Store
	tasks  []paneTask

	now, committed map[paneKey]uint64
	last           *snapshot.Manifest
	id, attempt    uint64
	floor          int64   // the lowest one in last
	starts         []int64 // in last
}

func (p *panePipeline) close() {
	for _, task := range p.tasks {
		must(task.of.Close())
	}
}

func (p *panePipeline) restart() {
	p.close()
	p.now, p.tasks, p.attempt = maps.Clone(p.committed), nil, p.attempt+1
	for i, n := 0, 1+p.random.IntN(3); i < n; i++ {
		opened, err := Open(state.Options{
			Descriptors: []state.Descriptor{{Name: "w", Form: state.InPanes, Width: 8}}, Memory: crowdedJob(), RestoredBytes: 1 << 40,
		}, p.where)
		must(err)
		b := opened.(*paned)
		task := paneTask{b.states[0], snapshot.Groups{First: uint16(i * 256 / n), Last: uint16((i+1)*256/n - 1)}}
		if b.Advance(1); !b.RestoresInPlace() {
			p.t.Fatal("large panes are not restored in place")
		}
		if p.last != nil {
			must(b.RestoreInPlace(snapshot.Origin{Context: p.t.Context(), Store: p.store, Operator: "op", Groups: task.groups,
				Newest: func(context.Context) (*snapshot.Manifest, error) { return p.last, nil }}, p.last))
		}
		if task.Drop(p.floor); p.random.IntN(5) > 0 {
			task.Await(p.starts)
		}
		p.tasks = append(p.tasks, task)
	}
}

func (p *panePipeline) count(task paneTask) {
	keys := state.Keys{Offsets: []int32{0}}
	var rows []paneKey
	var starts []int64
	var hashes []uint64
	for range p.random.IntN(2000) {
		if row := (paneKey{p.highestFloor() + p.random.Int64N(6), strconv.Itoa(p.random.IntN(1500))}); task.owns(row.key) {
			keys.Bytes = append(keys.Bytes, row.key...)
			keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
			rows, starts, hashes = append(rows, row), append(starts, row.start), append(hashes, key.Hash([]byte(row.key)))
		}
	}
	for i, r := range task.Rows(starts, keys, hashes, nil) {
		value := task.Memory().Value(r)
		if got := binary.LittleEndian.Uint64(value); got != p.now[rows[i]] {
			p.t.Fatalf("%v has the count %d, want %d", rows[i], got, p.now[rows[i]])
		}
		p.now[rows[i]]++
		binary.LittleEndian.PutUint64(value, p.now[rows[i]])
	}
	task.of.Advance(1)
}

// highestFloor also covers the tasks of the last checkpoint.
func (p *panePipeline) highestFloor() int64 { return int64(p.id/3) + 1 }

func (p *panePipeline) drop(task paneTask, below int64) {
	task.Drop(below)
	maps.DeleteFunc(p.now, func(row paneKey, _ uint64) bool { return row.start < below && task.owns(row.key) })
}

func (p *panePipeline) read(task paneTask) {
	from := task.Floor() + p.random.Int64N(3)
	to := from + 1 + p.random.Int64N(7)
	starts, got, want := task.Starts(from, to, nil), map[paneKey]uint64{}, maps.Clone(p.now)
	scan := func(part state.Panes) error {
		return part.Scan(starts, func(start int64, rows []state.Row, _ []uint32) error {
			for _, r := range rows {
				got[paneKey{start, string(part.Memory().Key(r))}] += binary.LittleEndian.Uint64(part.Memory().Value(r))
			}
			return nil
		})
	}
	if p.random.IntN(6) > 0 && task.Spilled(starts) {
		must(task.Partitions(starts, scan))
	} else {
		must(scan(task.panes))
	}
	maps.DeleteFunc(want, func(row paneKey, _ uint64) bool { return row.start < from || row.start >= to || !task.owns(row.key) })
	if !maps.Equal(got, want) {
		p.t.Fatalf("the %d rows of the panes %v differ from the %d of the model", len(got), starts, len(want))
	}
}

func (p *panePipeline) commit() {
	ctx := p.t.Context()
	var snapshots []snapshot.OperatorSnapshot
	p.floor, p.starts = math.MaxInt64, nil
	reached := p.highestFloor()
	p.id++
	for i, task := range p.tasks {
		p.drop(task, reached+p.random.Int64N(p.highestFloor()-reached+1)) // no key group's floor falls
		changes := task.of.Freeze()
		defer changes.Release()
		starts := task.Starts(math.MinInt64, math.MaxInt64, nil)
		p.floor, p.starts = min(p.floor, task.Floor()), slices.Concat(p.starts, starts)
		snapshots = append(snapshots, snapshot.OperatorSnapshot{
			Operator: "op", Task: i, Groups: task.groups, Keyed: changes, Items: []snapshot.Item{snapshot.PaneFloorItem("w", task.Floor(), starts)},
		})
	}
	id := snapshot.PartID{Pipeline: "p", Checkpoint: p.id, Attempt: p.attempt, Worker: "w"}
	part, err := snapshot.WritePart(ctx, p.store, id, snapshots)
	must(err)
	if id.Worker = snapshot.MergeWorker; p.last != nil {
		merged, err := snapshot.RunMerge(ctx, p.store, id, snapshot.PlanMerge(p.last))
		must(err)
		part.Merged = merged.Merged
	}
	p.last, err = snapshot.BuildManifest(p.last, snapshot.Meta{Pipeline: "p", Checkpoint: p.id, Attempt: p.attempt}, []*snapshot.Part{part})
	must(err)
	name, _, err := snapshot.WriteManifest(ctx, p.store, p.last)
	must(err)
	_, err = snapshot.Sweep(ctx, p.store, snapshot.Roots{
		Pipeline: "p", Newest: p.id, Kept: []*snapshot.Manifest{p.last}, KeptNames: []string{name}, Live: []uint64{p.attempt},
	})
	must(err)
	p.committed = maps.Clone(p.now)
}

func TestPanesThatAreReadInPlaceMatchAMap(t *testing.T) {
	p := &panePipeline{
		t: t, random: rand.New(rand.NewPCG(testseed.Next(t), 0)), store: memblob.New(memblob.Options{}), committed: map[paneKey]uint64{},
		where: Options{Store: testStore(t), MinSpillBytes: 128 << 10, PartitionBytes: 64 << 10},
	}
	defer p.close()
	p.restart()
	for range testseed.Size(400, 1500) {
		switch task, n := p.tasks[p.random.IntN(len(p.tasks))], p.random.IntN(100); {
		case n < 55:
			p.count(task)
		case n < 75:
			p.read(task)
		case n < 92:
			p.commit()
		default:
			p.restart()
		}
	}
}
