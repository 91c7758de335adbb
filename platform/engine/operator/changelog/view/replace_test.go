package view

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/store/state"
)

// unreadView is a view whose state loses every value that the view has promised to replace.
type unreadView struct{ *Operator }

func (o unreadView) Open(ctx *operator.Context) error {
	ctx.State = unreadState{ctx.State}
	return o.Operator.Open(ctx)
}

type unreadState struct{ state.Backend }

func (s unreadState) ResolveToReplace(keys state.Keys, hashes []uint64, out []state.Slot, replacesAll func() bool) []state.Slot {
	if out = s.Resolve(keys, hashes, out); replacesAll() {
		for _, slot := range out {
			s.Put(slot, held, nil)
		}
	}
	return out
}

func TestARejectedRowLeavesTheStoredOne(t *testing.T) {
	spec := specOf("city:utf8,note:utf8", "city")
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	run.Process(0, operatortest.Of(0, "Oslo", "short"))
	run.Process(0, operatortest.Of(0, "Oslo", strings.Repeat("x", state.MaxValueBytes+1)))
	if got := contents(t, spec, run, "note:utf8", [][]state.Entry{run.Barrier()}); !slices.Equal(got, []string{"short"}) {
		t.Errorf("the view has %.20q", got)
	}
}
