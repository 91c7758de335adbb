package embednats

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

const (
	// rewindPause keeps waiting requests from skipping the message again, until the stream is offline or another replica leads.
	rewindPause = 5 * time.Second
	// pauseYears makes a pause last until a user ends it.
	pauseYears = 100
)

// rewindAll precedes a stop of JetStream, after which the damaged files can be replaced. It covers the deliveries that have
// not been checked yet, or whose client has left. g can be nil.
func (g *readGuard) rewindAll() {
	if g == nil {
		return
	}
	damaged := g.guard.known()
	for _, id := range g.readers.Keys() {
		if id.name == "" || damaged[storecheck.Stream(g.guard.dir, id.stream)] == nil || g.guard.streamStore(id.stream) == nil {
			continue
		}
		r := g.lock(id)
		if c, _ := g.api.info(id); c != nil && c.Delivered.Stream > r.passed && (c.Cluster == nil || c.Cluster.Leader == g.guard.launcher.get().Name()) {
			r.forgetOutdated(c)
			g.rewind(c, r.passed)
		}
		r.mu.Unlock()
	}
}

// rewind moves a consumer off a damaged replica, and back before the messages that it may have skipped. Those follow passed,
// unless that is 0. A consumer without acknowledgements loses the messages in transit anyway, and its client starts a new one.
func (g *readGuard) rewind(c *server.ConsumerInfo, passed uint64) {
	call := func(format string, request any) (resetTo uint64, err error) {
		var response server.JSApiConsumerResetResponse
		body, err := json.Marshal(request)
		if err == nil {
			err = g.api.request(fmt.Sprintf(format, c.Stream, c.Name), body, &response)
		}
		return response.ResetSeq, errors.Join(err, response.ToError())
	}
	if c.Config.AckPolicy != server.AckNone {
		if until := time.Now().Add(rewindPause); c.Config.PauseUntil == nil || c.Config.PauseUntil.Before(until) {
			_, _ = call(server.JSApiConsumerPauseT, server.JSApiConsumerPauseRequest{PauseUntil: until}) // the reset fails too
		}
		// The first reset returns to the oldest pending message, but acknowledgements can have moved that past the gap.
		resetTo, err := call(server.JSApiConsumerResetT, server.JSApiConsumerResetRequest{})
		if err == nil && passed > 0 && resetTo > passed+1 {
			_, err = call(server.JSApiConsumerResetT, server.JSApiConsumerResetRequest{Seq: passed + 1})
		}
		if err != nil { // NATS rejects the second reset for the policies that start at the end of the stream
			_, pauseErr := call(server.JSApiConsumerPauseT, server.JSApiConsumerPauseRequest{PauseUntil: time.Now().AddDate(pauseYears, 0, 0)})
			g.guard.log.log.Error("a consumer may have skipped a damaged message, and is paused; create it again with this start sequence, or resume it",
				"stream", c.Stream, "consumer", c.Name, "sequence", cmp.Or(passed, c.AckFloor.Stream)+1, "error", errors.Join(err, pauseErr))
			return
		}
	}
	if c.Cluster != nil && len(c.Cluster.Replicas) > 0 {
		_, _ = call(server.JSApiConsumerLeaderStepDownT, struct{}{}) // otherwise, it moves when the server repairs its replica
	}
}
