package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/protocol/rpc"
)

const (
	// selfCheckPath is where a process reports the problems that only it can see.
	selfCheckPath = auth.InternalPath + "doctor"
	// selfCheckTimeout limits a process's own checks, so that its answer arrives within the leader's limit.
	selfCheckTimeout = 6 * time.Second
	// catchUpTimeout is how long a healthy controller can take to apply a committed entry.
	catchUpTimeout    = 4 * time.Second
	catchUpPoll       = 20 * time.Millisecond
	maxSelfCheckBytes = 1 << 20
)

// addDiagnosticRoutes serves the self-check and the profiles of this process to controllers. roleChecks returns the checks
// that follow those of the disk and of NATS.
func (e *executor) addDiagnosticRoutes(mux *rpc.Router, functions functionProfiler, roleChecks func(*http.Request) []rpc.Check) {
	mux.HandleFunc("GET "+selfCheckPath, requireClusterKey(e.cluster, func(w http.ResponseWriter, r *http.Request) {
		checks := []rpc.Check{rpc.CheckDisk(e.options.DataDir), {Name: "nats", Do: e.nats.checkNATSConnection}}
		answerSelfCheck(w, r, append(checks, roleChecks(r)...))
	}))
	mux.HandleFunc("GET "+peerProfilePath+"{name...}", peerProfileHandler(e.cluster, functions))
}

// selfChecks test the access to the object store, and whether the catalog reaches the leader's revision.
func (c *controllerRole) selfChecks(r *http.Request) []rpc.Check {
	checks := []rpc.Check{c.objects.checkAccess()}
	if revision, err := strconv.ParseUint(r.URL.Query().Get("revision"), 10, 64); err == nil {
		checks = append(checks, c.raft.checkCatchUp(revision), c.raft.checkCatalogFiles())
	}
	return checks
}

// answerSelfCheck responds with the problems that the checks find.
func answerSelfCheck(w http.ResponseWriter, r *http.Request, checks []rpc.Check) {
	ctx, cancel := context.WithTimeout(r.Context(), selfCheckTimeout)
	defer cancel()
	var problems []rpc.Finding
	for i, found := range rpc.Examine(ctx, checks) {
		for _, f := range found {
			if f.Severity != rpc.OK {
				problems = append(problems, rpc.Finding{Severity: f.Severity, Text: checks[i].Name + ": " + f.Text, Hint: f.Hint})
			}
		}
	}
	_ = json.NewEncoder(w).Encode(problems) // fails only if the caller is gone
}

func (c *natsClient) checkNATSConnection(ctx context.Context) ([]rpc.Finding, error) {
	if err := c.conn.FlushWithContext(ctx); err != nil {
		return []rpc.Finding{{Severity: rpc.Error, Text: "NATS is unreachable: " + err.Error(), Hint: "check the network and the NATS credentials of this process"}}, nil //nolint:nilerr // the error is the finding
	}
	return nil, nil
}

func (rn *raftNode) checkCatchUp(revision uint64) rpc.Check {
	return rpc.Check{Name: "catalog", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		for rn.View().Revision < revision {
			if !backoff.Sleep(ctx, catchUpPoll) {
				return []rpc.Finding{{
					Severity: rpc.Error, Text: fmt.Sprintf("it is at revision %d, but the leader is at %d, so this controller does not protect the catalog", rn.View().Revision, revision),
					Hint: "check the controller's log and its disk",
				}}, nil
			}
		}
		return nil, nil
	}}
}

// checkProcesses collects the problems that the other controllers and workers see. Processes that do not answer are left to
// the checks of peers, the catalog and workers.
func (cp *clusterPeers) checkProcesses() rpc.Check {
	return rpc.Check{Name: "processes", Do: func(ctx context.Context) ([]rpc.Finding, error) {
		peers, err := cp.list()
		if err != nil {
			return nil, err
		}
		peers = slices.DeleteFunc(peers, func(p peer) bool { return p.url == "" || p.url == cp.advertised() })
		ctx, cancel := context.WithTimeout(ctx, selfCheckTimeout+2*time.Second)
		defer cancel()
		found, errs := make([][]rpc.Finding, len(peers)), make([]error, len(peers))
		eachPeer(peers, func(i int, p peer) { found[i], errs[i] = cp.askSelfCheck(ctx, p) })
		if problems := slices.Concat(found...); len(problems) > 0 {
			return problems, nil
		}
		text := fmt.Sprintf("%d other processes report no problems", len(peers))
		if failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil }); len(failed) > 0 {
			text = fmt.Sprintf("%d of %d other processes were not checked: %v", len(failed), len(peers), failed[0])
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: text}}, nil
	}}
}

// eachPeer calls check for up to maxPeerChecks peers at a time.
func eachPeer(peers []peer, check func(int, peer)) {
	var checks sync.WaitGroup
	slots := make(chan struct{}, maxPeerChecks)
	for i, p := range peers {
		slots <- struct{}{}
		checks.Go(func() {
			defer func() { <-slots }()
			check(i, p)
		})
	}
	checks.Wait()
}

func (cp *clusterPeers) askSelfCheck(ctx context.Context, p peer) (found []rpc.Finding, _ error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s%s?revision=%d", p.url, selfCheckPath, cp.raft.View().Revision), nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", cp.raft.exchangeKey())
	client := cp.toWorkers()
	defer client.CloseIdleConnections()
	response, err := client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answered %s", p.name, response.Status)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxSelfCheckBytes)).Decode(&found); err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	for i := range found {
		found[i].Text = p.name + ": " + found[i].Text
	}
	return found, nil
}
