package hybrid

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats"
)

var rows = schema.MustParse("at:timestamp?,name:utf8")

// list is a source with one split, whose rows have their numbers as times. It returns two rows per fetch.
type list struct {
	name     string
	from, to int
	ends     bool
}

func (l list) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: l.name}}, nil
}

func (l list) Open(_ context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	r := &listReader{list: l, at: l.from}
	if after != nil {
		var err error
		if r.at, err = strconv.Atoi(string(after)); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (l list) Close() error { return nil }

type listReader struct {
	list
	at int
}

func (r *listReader) Next(ctx context.Context) (connector.Fetch, error) {
	if r.at == r.to {
		if r.ends {
			return connector.Fetch{}, io.EOF
		}
		<-ctx.Done()
		return connector.Fetch{}, ctx.Err()
	}
	b := batch.NewBuilder(rows)
	for range min(2, r.to-r.at) {
		b.Column(0).AppendInt64(int64(r.at))
		b.Column(1).AppendString(r.name)
		b.EndRow(batch.NoTime)
		r.at++
	}
	return connector.Fetch{Batch: b.Finish("", 0), After: r.Position()}, nil
}

func (r *listReader) Position() connector.Position { return connector.Position(strconv.Itoa(r.at)) }

// task reads its splits as the operator does, some fetches of each in turn.
type task struct {
	source  *Source
	readers map[string]connector.Reader
	at      map[string]connector.Position
	ended   map[string]bool
	rows    []string
}

func begin(t *testing.T, cfg Config, number, of int, at map[string]connector.Position, ended map[string]bool) *task {
	t.Helper()
	s := New(cfg)
	if of > 1 {
		if err := s.Join(t.Name()); err != nil {
			t.Fatal(err)
		}
	}
	splits, err := s.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	running := map[string]connector.Position{}
	for id, p := range at {
		if !ended[id] {
			running[id] = p
		}
	}
	s.Settle(t.Context(), running)
	k := &task{source: s, readers: map[string]connector.Reader{}, at: map[string]connector.Position{}, ended: map[string]bool{}}
	for i, split := range splits {
		if i%of != number || ended[split.ID] {
			continue
		}
		r, err := s.Open(t.Context(), split, at[split.ID])
		if err != nil {
			t.Fatal(err)
		}
		k.readers[split.ID], k.at[split.ID] = r, r.Position()
	}
	t.Cleanup(func() { _ = s.Close() })
	return k
}

// read reads one fetch of a split. It returns false if the split has ended.
func (k *task) read(t *testing.T, id string) bool {
	t.Helper()
	f, err := k.readers[id].Next(t.Context())
	if errors.Is(err, io.EOF) {
		k.ended[id] = true
		return false
	}
	if err != nil {
		t.Fatal(err)
	}
	if f.Batch != nil {
		for i := range f.Batch.Len() {
			row := f.Batch.Row(i)
			k.rows = append(k.rows, fmt.Sprint(f.Batch.Columns[1].StringAt(row), f.Batch.Columns[0].IntAt(row)))
		}
		f.Batch.Release()
	}
	k.at[id] = f.After
	return true
}

const (
	old   = past + "old"
	fresh = live + "new"
)

// The files extend past the switchover time, and the topic starts before it.
func config() Config {
	return Config{Past: list{"old", 0, 9, true}, Live: list{"new", 4, 12, false}, Until: 7}
}

func want() (all []string) {
	for i := range 12 {
		all = append(all, fmt.Sprint(map[bool]string{true: "old", false: "new"}[i < 7], i))
	}
	return all
}

func TestLiveRowsFollowHistoricalRowsWithoutGapsOrDuplicates(t *testing.T) {
	k := begin(t, config(), 0, 1, nil, nil)
	if !k.read(t, fresh) || len(k.rows) > 0 {
		t.Fatalf("%v came before the history", k.rows)
	}
	for k.read(t, old) {
	}
	for len(k.rows) < len(want()) {
		k.read(t, fresh)
	}
	if !slices.Equal(k.rows, want()) {
		t.Errorf("%v", k.rows)
	}
}

// A task reads the files, another the topic, which waits until a checkpoint has all of the files.
func TestTasksOfSeveralProcessesWaitForEachOther(t *testing.T) {
	server, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	cfgs := [2]Config{config(), config()}
	for i := range cfgs {
		if cfgs[i].NATS, err = server.Connect(t.Name()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cfgs[i].NATS.Close)
	}
	one, two := begin(t, cfgs[0], 0, 2, nil, nil), begin(t, cfgs[1], 1, 2, nil, nil)
	for one.read(t, old) {
	}
	if one.source.gate.isOpen() {
		t.Error("it is open before a checkpoint has the end")
	}
	if err := one.source.Inform(t.Context(), map[string]connector.Position{old: connector.Position("2")}); err != nil || one.source.gate.isOpen() {
		t.Error("an older checkpoint opens it", err)
	}
	if err := one.source.Inform(t.Context(), one.at); err != nil {
		t.Fatal(err)
	}
	two.read(t, fresh) // reports that no rows are available yet
	for len(two.rows) < 5 {
		two.read(t, fresh)
	}
	if got := append(one.rows, two.rows...); !slices.Equal(got, want()) {
		t.Errorf("%v", got)
	}

	// After a restart, the checkpoint shows that the historical source has finished.
	again := begin(t, cfgs[0], 1, 2, map[string]connector.Position{old: one.at[old], fresh: connector.Position("10")}, map[string]bool{old: true})
	again.read(t, fresh)
	if !slices.Equal(again.rows, want()[10:]) {
		t.Errorf("%v", again.rows)
	}
}

func TestChangedHistoricalSplitsAreRejectedWhileTheyAreRead(t *testing.T) {
	s := New(config())
	if _, err := s.Splits(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Settle(t.Context(), map[string]connector.Position{past + "older": connector.Position("2"), fresh: connector.Position("4")})
	if _, err := s.Open(t.Context(), connector.Split{ID: old}, nil); !errors.Is(err, connector.ErrPermanent) {
		t.Error(err)
	}
}

func TestOneTaskReadsAllHistoricalSplits(t *testing.T) {
	for id, task := range map[string]int{past + "0": 0, past + "1": 0, live + "1": 1, live + "5": 2, live + "orders/4": 1} {
		if got := New(Config{Live: list{}, PastOnOneTask: true}).Hooks().Assigner.Assign(connector.Split{ID: id}, 3); got != task {
			t.Errorf("split %s: got task %d, want %d", id, got, task)
		}
	}
}

// selection is a live source that assigns its own splits, as a Kafka source with several topics does.
type selection struct {
	list
	restored []string
}

func (s *selection) Hooks() connector.SourceHooks            { return connector.SourceHooks{Assigner: s} }
func (s *selection) Restore(splits []string)                 { s.restored = splits }
func (s *selection) Excludes(split string) bool              { return split == "a/0" }
func (s *selection) Assign(split connector.Split, _ int) int { return len(split.ID) }

func TestTheLiveSourceAssignsAndRestoresItsOwnSplits(t *testing.T) {
	topics := &selection{}
	a := New(Config{Live: topics}).Hooks().Assigner
	a.Restore([]string{live + "a/0", live + "bb/1", past + "a/0"})
	if want := []string{"a/0", "bb/1"}; !slices.Equal(topics.restored, want) {
		t.Errorf("restored %q, want %q", topics.restored, want)
	}
	if !a.Excludes(live+"a/0") || a.Excludes(live+"bb/1") || a.Excludes(past+"a/0") {
		t.Error("another split than the live a/0 is excluded")
	}
	if got := []int{a.Assign(connector.Split{ID: live + "bb/1"}, 9), a.Assign(connector.Split{ID: past + "bb/1"}, 9)}; !slices.Equal(got, []int{4, 0}) {
		t.Errorf("the splits have the tasks %v, want 4 and 0", got)
	}
}
