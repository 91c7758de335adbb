package worker

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// generation is an empty state.Frozen that counts its releases, and records the count when it is acknowledged.
type generation struct {
	state.Frozen
	Reporter
	releases, releasesAtAck int
}

func (g *generation) Len() int         { return 0 }
func (g *generation) Release()         { g.releases++ }
func (g *generation) Acknowledged(Ack) { g.releasesAtAck = g.releases }

func TestStateIsReleasedBeforeTheCheckpointIsAcknowledged(t *testing.T) {
	g := &generation{}
	j := newJob(Options{Reporter: g, Clock: time.Now, Blobs: memblob.New(memblob.Options{})}, Start{UID: "p"}, nil)
	defer j.stop()
	operators := []snapshot.OperatorSnapshot{{Operator: "o", Groups: snapshot.AllGroups(), Keyed: g}}
	j.write(&pending{got: []runtime.TaskSnapshot{{Operators: operators}}}, 1)
	if g.releasesAtAck != 1 || g.releases != 1 {
		t.Errorf("the state was released %d times before the acknowledgement and %d times in total, want once", g.releasesAtAck, g.releases)
	}
}
