package server

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/logbook"
)

// logPath is where a worker serves its log lines to the leader.
const logPath = auth.InternalPath + "log"

// workerLog returns the last log lines of a worker, which may be this process.
func (c *controllerRole) workerLog(ctx context.Context, epoch uint64, lines int) (out []logbook.Line, err error) {
	if c.worker.hasEpoch(epoch) {
		return c.journal.Tail("", lines), nil
	}
	err = c.peers.askWorker(ctx, epoch, http.MethodGet, logPath+"?lines="+strconv.Itoa(lines), http.NoBody, &out)
	return out, err
}

// answerLog serves the leader's request for log lines.
func (wk *workerRole) answerLog(w http.ResponseWriter, r *http.Request) {
	lines, err := strconv.Atoi(r.URL.Query().Get("lines"))
	if err != nil || lines < 0 {
		http.Error(w, "the lines parameter must be a non-negative integer", http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(wk.journal.Tail("", lines)) // the caller is gone if it fails
}
