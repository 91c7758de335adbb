package statetest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/store/state"
)

// RunPanes tests pane state.
func RunPanes(t *testing.T, open Open) {
	RunPaneHistories(t, open)
	t.Run("what panes refuse", func(t *testing.T) { paneRefusals(t, closing(open)) })
	t.Run("dropped panes give their memory back", func(t *testing.T) { paneMemory(t, closing(open)) })
}

// RunPaneHistories tests pane state with random histories against a model of plain maps. Each generation's output is
// collected while the next generation is written, and is then read back by new backends.
func RunPaneHistories(t *testing.T, open Open) {
	for i := range testseed.Size(2, 4) {
		seed := testseed.Next(t)
		t.Run(fmt.Sprintf("random history %x", seed), func(t *testing.T) {
			paneHistory(t, seed, closing(open), []func(string) uint64{fullHash, fewHashes}[i%2])
		})
	}
}

const paneWidth = 16

var paneDescriptors = []state.Descriptor{
	{Name: "beside", Form: state.Single},
	{Name: "w", Form: state.InPanes, Width: paneWidth},
	{Name: "a-second", Form: state.InPanes, Width: 0},
}

const inW state.ID = 1

type paneKey struct {
	pane int64
	key  string
}

type paneValue struct {
	count, sum int64
	framed     string
}

// paneWorld is a backend, the model, and the files that it has written.
type paneWorld struct {
	t       *testing.T
	r       *rand.Rand
	hash    func(string) uint64
	open    Open
	b       state.Backend
	p       state.Panes
	mem     *state.PaneMemory
	model   map[paneKey]paneValue
	touched map[paneKey]bool // since the last freeze
	files   map[string]state.Entry
	floor   int64
}

func paneHistory(t *testing.T, seed uint64, open Open, hash func(string) uint64) {
	w := &paneWorld{
		t: t, r: rand.New(rand.NewPCG(seed, 1)), hash: hash, open: open, floor: math.MinInt64,
		model: map[paneKey]paneValue{}, touched: map[paneKey]bool{}, files: map[string]state.Entry{},
	}
	w.use(open(t, state.Options{Descriptors: paneDescriptors}))
	for step := range 60 {
		w.b.Advance(int64(step))
		switch n := w.r.IntN(20); {
		case n < 12:
			w.write()
		case n < 14:
			w.drop()
		case n < 18:
			w.freeze()
		case n == 18:
			w.compare()
		default:
			w.restart()
		}
	}
	w.compare()
}

func (w *paneWorld) use(b state.Backend) {
	p, err := state.PanesOf(b, inW)
	must(w.t, err)
	w.b, w.p, w.mem = b, p, p.Memory()
}

func (w *paneWorld) keyName() string {
	n := w.r.IntN([]int{5, 300, 5000}[w.r.IntN(3)])
	if n%7 == 0 {
		return fmt.Sprintf("a key that has no room beside its value %d", n)
	}
	return fmt.Sprint(n)
}

// write adds rows in a few panes, and framed values to some.
func (w *paneWorld) write() {
	n := w.r.IntN(2000)
	first := max(w.floor, -20)
	keys, hashes, starts := state.Keys{Offsets: []int32{0}}, []uint64(nil), []int64(nil)
	var at []paneKey
	for range n {
		k := paneKey{first + int64(w.r.IntN(4)), w.keyName()}
		keys.Bytes = append(keys.Bytes, k.key...)
		keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
		hashes, starts, at = append(hashes, w.hash(k.key)), append(starts, k.pane), append(at, k)
	}
	rows := w.p.Rows(starts, keys, hashes, nil)
	for i, r := range rows {
		k, v := at[i], w.model[at[i]]
		if string(w.mem.Key(r)) != k.key || w.mem.Hash(r) != hashes[i] {
			w.t.Fatalf("the row of %+v has key %q, hash %x", k, w.mem.Key(r), w.mem.Hash(r))
		}
		value := w.mem.Value(r)
		binary.LittleEndian.PutUint64(value, binary.LittleEndian.Uint64(value)+1)
		binary.LittleEndian.PutUint64(value[8:], binary.LittleEndian.Uint64(value[8:])+uint64(i))
		v.count, v.sum = v.count+1, v.sum+int64(i)
		if w.r.IntN(5) == 0 {
			v.framed = strings.Repeat("f", w.r.IntN(60)) + v.framed[:min(len(v.framed), 100)]
			must(w.t, w.p.PutFramed(r, []byte(v.framed)))
		}
		w.model[k], w.touched[k] = v, true
	}
}

func (w *paneWorld) drop() {
	w.floor = max(w.floor, -20) + int64(w.r.IntN(3))
	w.p.Drop(w.floor)
	w.p.Drop(w.floor - 10) // does nothing
	if w.p.Floor() != w.floor {
		w.t.Fatalf("the floor is %d, want %d", w.p.Floor(), w.floor)
	}
	gone := func(k paneKey) bool { return k.pane < w.floor }
	maps.DeleteFunc(w.model, func(k paneKey, _ paneValue) bool { return gone(k) })
	maps.DeleteFunc(w.touched, func(k paneKey, _ bool) bool { return gone(k) })
}

// freeze reads a generation while the next one is written and panes are dropped.
func (w *paneWorld) freeze() {
	want := make([]paneKey, 0, len(w.touched))
	for k := range w.touched {
		want = append(want, k)
	}
	clear(w.touched)
	f := w.b.Freeze()
	was := maps.Clone(w.model)
	read := make(chan []state.Entry)
	go func() { read <- entriesOf(f) }()
	for range w.r.IntN(4) {
		w.write()
		w.drop()
		w.b.Advance(0)
	}
	entries := <-read
	f.Release()
	if len(entries) != len(want) {
		w.t.Fatalf("%d entries, %d rows changed", len(entries), len(want))
	}
	var last *state.Entry
	for i := range entries {
		e := &entries[i]
		pane, err := state.ParsePaneSub(e.Sub)
		must(w.t, err)
		k := paneKey{pane, string(e.Key)}
		if got := valueOf(e.Value); e.State != state.PaneState("w") || e.Tombstone || got != was[k] || e.Hash != w.hash(k.key) {
			w.t.Fatalf("%+v is %+v in its file, want %+v", k, got, was[k])
		}
		if last != nil && compareInFile(last, e) >= 0 {
			w.t.Fatalf("%+v comes after %+v", e, last)
		}
		last = e
		w.files[fmt.Sprint(k)] = *e
	}
}

func compareInFile(x, y *state.Entry) int {
	return cmp.Or(cmp.Compare(x.Hash, y.Hash), bytes.Compare(x.Key, y.Key), bytes.Compare(x.Sub, y.Sub))
}

func valueOf(b []byte) paneValue {
	return paneValue{int64(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint64(b[8:])), string(b[paneWidth:])}
}

// restart continues from the files, as a new attempt does.
func (w *paneWorld) restart() {
	w.freeze()
	for len(w.touched) > 0 { // rows were written during the previous freeze
		w.freeze()
	}
	opts := state.Options{Descriptors: paneDescriptors}
	if w.r.IntN(3) == 0 {
		opts.Loading = state.LoadChanged
	}
	next := w.open(w.t, opts)
	next.Advance(1)
	entries := slices.SortedFunc(maps.Values(w.files), func(x, y state.Entry) int { return compareInFile(&x, &y) })
	for _, e := range entries {
		must(w.t, next.Load(e))
	}
	w.use(next)
	w.p.Drop(w.floor)
	if opts.Loading == state.LoadChanged { // its first generation has everything
		clear(w.files)
		for k := range w.model {
			w.touched[k] = true
		}
		w.freeze()
		return
	}
	if a, awaited := w.p.(state.AwaitedPanes); awaited && w.r.IntN(2) == 0 {
		var panes []int64
		for _, e := range entries {
			pane, err := state.ParsePaneSub(e.Sub)
			must(w.t, err)
			panes = append(panes, pane)
		}
		a.Await(panes)
	}
	if w.r.IntN(2) == 0 {
		w.write() // before the rest is loaded, if that comes later
		w.freeze()
		for len(w.touched) > 0 {
			w.freeze()
		}
	}
	w.compare()
	if f := next.Freeze(); f.Len() != 0 {
		w.t.Fatalf("%d rows changed by being loaded", f.Len())
	} else {
		f.Release()
	}
}

func (w *paneWorld) compare() {
	starts := w.p.Starts(math.MinInt64, math.MaxInt64, nil)
	if !slices.IsSorted(starts) || len(starts) > 0 && starts[0] < w.floor {
		w.t.Fatalf("panes %v, the floor is %d", starts, w.floor)
	}
	got := map[paneKey]paneValue{}
	numbers := map[uint32]string{}
	must(w.t, w.p.Scan(starts, func(pane int64, rows []state.Row, keys []uint32) error {
		for i, r := range rows {
			k := paneKey{pane, string(w.mem.Key(r))}
			v := valueOf(append(slices.Clone(w.mem.Value(r)), w.p.Framed(r)...))
			if _, twice := got[k]; twice {
				w.t.Fatalf("%+v comes twice", k)
			}
			got[k] = v
			if int(keys[i]) > len(numbers) {
				w.t.Fatalf("key %q is number %d after %d others", k.key, keys[i], len(numbers))
			}
			if known, is := numbers[keys[i]]; is && known != k.key {
				w.t.Fatalf("keys %q and %q have the same number", known, k.key)
			}
			numbers[keys[i]] = k.key
		}
		return nil
	}))
	if !maps.Equal(got, w.model) {
		w.t.Fatalf("%d rows, want %d", len(got), len(w.model))
	}
	names := map[string]bool{}
	for k := range w.model {
		names[k.key] = true
	}
	if len(numbers) != len(names) {
		w.t.Fatalf("%d keys were numbered, want %d", len(numbers), len(names))
	}
	if n := w.b.Stats().Keys; n != len(w.model) {
		w.t.Fatalf("%d keys in the sizes, want %d", n, len(w.model))
	}
	stop := errors.New("enough")
	if err := w.p.Scan(starts, func(int64, []state.Row, []uint32) error { return stop }); len(got) > 0 && !errors.Is(err, stop) {
		w.t.Fatalf("a visit's error came back as %v", err)
	}
}

func paneRefusals(t *testing.T, open Open) {
	b := open(t, state.Options{Descriptors: paneDescriptors})
	if _, err := state.PanesOf(b, 0); err == nil {
		t.Error("a single value was given as panes")
	}
	sub, value := state.AppendPaneSub(nil, 7), make([]byte, paneWidth)
	for name, e := range map[string]state.Entry{
		"panes where a single value is kept now": {State: state.PaneState("beside"), Sub: sub, Value: value},
		"entries where panes are kept now":       {State: "w", Sub: sub, Value: value},
		"a value where panes are kept now":       {State: "w", Value: value},
		"values that end within a word":          {State: state.PaneState("w"), Sub: sub, Value: value[:7]},
		"a pane that is none":                    {State: state.PaneState("w"), Sub: sub[:3], Value: value},
	} {
		e.Key, e.Hash = []byte("k"), fullHash("k")
		if err := b.Load(e); err == nil {
			t.Errorf("%s: loaded", name)
		}
	}
	must(t, b.Load(state.Entry{State: state.PaneState("gone"), Key: []byte("k"), Sub: sub, Value: value}))
	p, err := state.PanesOf(b, inW)
	must(t, err)
	r := p.Rows([]int64{1}, state.Keys{Bytes: []byte("k"), Offsets: []int32{0, 1}}, []uint64{fullHash("k")}, nil)[0]
	if err := p.PutFramed(r, make([]byte, state.MaxValueBytes)); !errors.Is(err, state.ErrTooLarge) {
		t.Errorf("a value over the limit: %v", err)
	}
}

// paneMemory simulates windows that open and close, each with 2,000 keys, some of them long.
func paneMemory(t *testing.T, open Open) {
	b := open(t, state.Options{Descriptors: paneDescriptors})
	p, err := state.PanesOf(b, inW)
	must(t, err)
	most := int64(0)
	for pane := range int64(200) {
		keys, hashes, starts := state.Keys{Offsets: []int32{0}}, []uint64(nil), []int64(nil)
		for i := range 2000 {
			name := fmt.Sprint(pane, "-", i, strings.Repeat("x", i%60))
			keys.Bytes = append(keys.Bytes, name...)
			keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
			hashes, starts = append(hashes, fullHash(name)), append(starts, pane)
		}
		for i, r := range p.Rows(starts, keys, hashes, nil) {
			must(t, p.PutFramed(r, bytes.Repeat([]byte("v"), i%100)))
		}
		p.Drop(pane - 2)
		f := b.Freeze()
		b.Advance(pane)
		f.Release()
		for range 3 {
			b.Advance(pane)
		}
		if held := b.Stats().TotalBytes; pane == 20 {
			most = held
		} else if pane > 20 && held > most+most/4 {
			t.Fatalf("pane %d: %d bytes are held, %d were at pane 20", pane, held, most)
		}
	}
	p.Drop(1000)
	if st := b.Stats(); st.Keys != 0 || st.StateBytes != 0 {
		t.Errorf("after all panes are gone: %+v", st)
	}
}
