// Command slowguest is a module whose keyed function spends about 20 ms of CPU time on each row.
package main

import weir "github.com/weirstream/weir/sdk/go"

const rounds = 6_000_000

type job struct{ ID, Hash int64 }

var (
	slow = weir.Keyed("slow", "id")
	jobs = weir.In[job](slow, "jobs")
	done = weir.Out[job](slow)
)

func init() {
	jobs.On(func(ctx *weir.Context, j *job) error {
		for i := range int64(rounds) {
			j.Hash = j.Hash*6364136223846793005 + i ^ j.Hash>>7
		}
		done.Emit(ctx, *j)
		return nil
	})
}

func main() {}
