package migrate

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/fileaggregate"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/join/filejoin"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// narrowSums is the layout of an aggregation whose sums could overflow. The other layouts are named after their operators.
const narrowSums = "narrow sums"

// converter converts the entries of an operator, which arrive in the order of their key hashes.
type converter struct {
	// convert changes an entry in place. It returns false if it has retained the entry.
	convert func(*state.Entry) (bool, error)
	// release returns the retained entries when their key hash has ended. It can be nil.
	release func() []state.Entry
}

// converters has an entry for each former layout.
var converters = map[string]func(*jobgraph.Operator) (converter, error){
	fileaggregate.Kind: convertAggregate,
	filejoin.Kind:      convertJoin,
	narrowSums:         convertNarrowSums,
}

var errEntry = errors.New("the entry does not have the expected layout")

type loader func(state.Entry) error

func (l loader) Load(e state.Entry) error { return l(e) }

// Restore is like snapshot.Restore, but converts the state of an operator if the checkpoint has it in a former layout.
func Restore(ctx context.Context, store blob.Store, m *snapshot.Manifest, o *jobgraph.Operator, g snapshot.Groups, to snapshot.Loader) error {
	if CheckConverted(o, m) == nil {
		return snapshot.Restore(ctx, store, m, o.ID, g, to)
	}
	failed := func(err error) error {
		return fmt.Errorf("cannot convert the state of operator %s from the layout %q: %w: %w", physical.Title(o), o.ConvertedFrom, err, connector.ErrPermanent)
	}
	if converters[o.ConvertedFrom] == nil {
		return failed(errors.ErrUnsupported)
	}
	c, err := converters[o.ConvertedFrom](o)
	if err != nil {
		return failed(err)
	}
	var hash uint64
	flush := func() (err error) {
		if c.release != nil {
			for _, e := range c.release() {
				err = errors.Join(err, to.Load(e))
			}
		}
		return err
	}
	err = snapshot.Restore(ctx, store, m, o.ID, g, loader(func(e state.Entry) error {
		if e.Hash != hash {
			if err := flush(); err != nil {
				return err
			}
			hash = e.Hash
		}
		if ready, err := c.convert(&e); err != nil {
			return failed(err)
		} else if !ready {
			return nil
		}
		return to.Load(e)
	}))
	if err != nil {
		return err
	}
	return flush()
}

// CheckConverted returns an error if a checkpoint has an operator's state in a former layout, which only a job can read.
func CheckConverted(o *jobgraph.Operator, m *snapshot.Manifest) error {
	if o.ConvertedFrom == "" || m.Converted(o.ID) {
		return nil
	}
	return fmt.Errorf("the state of operator %s has the layout of an earlier release; start a pipeline from it, and use a new savepoint: %w", physical.Title(o), catalog.ErrConflict)
}

// argumentsOf returns the columns that the calls of an aggregation refer to.
func argumentsOf(o *jobgraph.Operator) (*schema.Schema, error) {
	if len(o.Inputs) != 1 || len(o.State) == 0 {
		return nil, errors.New("it is not an aggregation")
	}
	in, err := schema.Parse(o.Inputs[0])
	if c := physical.As[groupagg.Config](o); c != nil && err == nil {
		return c.Arguments(in)
	}
	return in, err
}

const wordBytes = 8

func word(b []byte) int64       { return int64(binary.LittleEndian.Uint64(b)) }
func putWord(b []byte, v int64) { binary.LittleEndian.PutUint64(b, uint64(v)) }

// Inherit copies to a graph what applies for as long as it continues from the state of another.
func Inherit(g, from *jobgraph.Graph) {
	g.KeyLimit = from.KeyLimit
	for _, was := range from.Operators() {
		if was.ConvertedFrom == "" {
			continue
		}
		if _, o, ok := g.Operator(was.ID); ok && o.Kind == was.Kind {
			o.ConvertedFrom = was.ConvertedFrom
		}
	}
}
