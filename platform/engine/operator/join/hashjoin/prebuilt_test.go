package hashjoin

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
)

func TestPrebuiltJoinReusesSpilledInput(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, r *rand.Rand, join, name string) {
		for build := range sides {
			s := randomScenario(r, join, 2000, 500)
			spec := s.spec(t)
			if !CanPrebuild([]byte(spec.Config), build) {
				continue
			}
			for len(s.rows[build]) < 3000 {
				s.rows[build] = append(s.rows[build], randomScenario(r, join, 2000, 500).rows[build]...)
			}
			op := NewPrebuilt(build)
			spec.Ephemeral, spec.Memory, spec.New = true, memory.NewRoot(200<<10), func() operator.Operator { return op }
			run := operatortest.Open(t, spec, operatortest.KeepRows)
			deliver := func(side int) {
				for rows := range slices.Chunk(s.rows[side], 300) {
					run.Process(side, rows...)
				}
				if err := op.EndOfInput(side); err != nil {
					t.Fatal(err)
				}
			}
			deliver(build)
			for _, maxRows := range []int{1000, 1, 10} {
				s.rows[1-build], run.Rows = randomScenario(r, join, maxRows, 600).rows[1-build], nil
				deliver(1 - build)
				s.check(t, name, run.Rows)
			}
			if run.Close(); op.stored == nil || spec.Memory.Used() != 0 {
				t.Errorf("%s: spilled: %t, and %d bytes remain reserved", name, op.stored != nil, spec.Memory.Used())
			}
		}
	})
}
