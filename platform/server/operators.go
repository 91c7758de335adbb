package server

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/all"
	"github.com/weirstream/weir/platform/engine/operator/groupagg"
	asking "github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/remote"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
	"github.com/weirstream/weir/platform/store/state/pebble"
	"github.com/weirstream/weir/raftmeta/jobgraph"
	"github.com/weirstream/weir/wasmhost"
)

// newOperator makes an operator of a kind: the table of all kinds that there are.
func (s *process) newOperator(kind string) (operator.Operator, error) {
	functions := udf.Deps{Modules: s.modules, Metrics: s.users, Quotas: &s.quotas, BeforeCall: s.resetInstances()}
	table := maps.Clone(all.Placed)
	maps.Copy(table, map[string]func() operator.Operator{
		source.Kind: func() operator.Operator { return source.New(source.Deps{Open: s.openSource}) },
		sink.Kind: func() operator.Operator {
			return sink.New(sink.Deps{Open: s.openSink, OnDisk: s.logDisk.Begin})
		},
		udf.Kind:     func() operator.Operator { return udf.New(functions) },
		udf.CalcKind: func() operator.Operator { return udf.NewCalc(functions) },
		remote.Kind: func() operator.Operator {
			o := remote.New(functions)
			o.AuthorizeFile = s.authorizeFile
			return o
		},
	})
	for _, natives := range []map[string]all.Native{all.Natives, all.Relational} {
		for kind, n := range natives {
			table[kind] = n.New
		}
	}
	table[groupagg.Kind] = func() operator.Operator { return groupagg.With(udf.NewFolders(functions)) }
	table[sessionagg.Kind] = func() operator.Operator { return sessionagg.With(udf.NewFolders(functions)) }
	table[asking.Kind] = func() operator.Operator { return asking.New(asking.Deps{Open: s.openLookup}) }
	build, ok := table[kind]
	if !ok {
		var kinds []string
		for k := range table {
			kinds = append(kinds, k)
		}
		slices.Sort(kinds)
		return nil, fmt.Errorf("operator kind %q is not supported by this version; supported kinds are %v", kind, kinds)
	}
	return build(), nil
}

// openDisk makes an empty place for state on disk. What a former process left there
// belonged to attempts that have ended; it is deleted beside the work.
func (s *process) openDisk(running context.Context) error {
	cache := filepath.Join(s.options.DataDir, "cache")
	dir, former := filepath.Join(cache, "state"), filepath.Join(cache, "former")
	if err := leaveBehind(dir, former); err != nil {
		return err
	}
	s.tasks.Go(func() {
		if err := discard(running, former); err != nil && running.Err() == nil {
			s.log().Warn("cannot delete the state left by a previous process; will retry at the next start", "folder", former, "error", err)
		}
	})
	var err error
	s.disk, err = backends.OpenDisk(pebble.StoreOptions{Dir: dir, MemoryBytes: s.options.StateBytes, Log: s.log()})
	return err
}

// newState opens a backend where the graph wants the state.
func (s *process) newState(at jobgraph.Backend, o state.Options) (state.Backend, error) {
	if at == jobgraph.OnDisk {
		return s.disk.Open(o)
	}
	return backends.Memory(o)
}

// resetInstances closes instances at random before calls, for tests of the rule
// that nothing survives a call.
func (s *process) resetInstances() func(*wasmhost.Instance) error {
	if s.options.ResetInstances <= 0 {
		return nil
	}
	return func(in *wasmhost.Instance) error {
		if rand.Float64() < s.options.ResetInstances {
			return in.Close(context.Background())
		}
		return nil
	}
}
