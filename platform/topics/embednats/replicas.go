package embednats

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

const (
	// reportSubject is the subject on which every server replies with its storeReport.
	reportSubject = "$WEIR.STORES"
	// The pause between two comparisons of the replicas doubles from firstComparison to longestComparison.
	firstComparison   = 500 * time.Millisecond
	longestComparison = 10 * time.Minute
)

// storeReport describes the streams of one server.
type storeReport struct {
	Name    string             `json:"name"` // empty for a single server
	Trouble string             `json:"trouble,omitempty"`
	Damaged map[string]string  `json:"damaged,omitempty"` // causes by stream
	Streams map[string]replica `json:"streams,omitempty"`
}

func (r storeReport) serverName() string { return r.Name }

// replica is one server's copy of a stream.
type replica struct {
	Group    string `json:"group,omitempty"`
	Replicas int    `json:"replicas,omitempty"`
	First    uint64 `json:"first"`
	Last     uint64 `json:"last"`
	Deleted  int    `json:"deleted,omitempty"`
	KeepsAll bool   `json:"keeps_all,omitempty"`
	// The state includes the entries of the Raft log up to Applied, and none after Committed.
	Applied    uint64 `json:"applied"`
	Committed  uint64 `json:"committed"`
	CatchingUp bool   `json:"catching_up,omitempty"`
}

func (s *Server) storeReport() storeReport {
	report := storeReport{Name: s.guard.verifyName(), Trouble: s.Trouble(), Damaged: map[string]string{}, Streams: map[string]replica{}}
	for store, damage := range s.guard.known() {
		report.Damaged[store.Name()], report.Streams[store.Name()] = damage.Cause, replica{CatchingUp: true}
	}
	before := s.raftGroups()
	detail, err := s.launcher.get().JszAccount(&server.JSzOptions{Account: server.DEFAULT_GLOBAL_ACCOUNT, Streams: true, Config: true, RaftGroups: true})
	if err != nil { // JetStream is disabled, which Trouble explains
		return report
	}
	after := s.raftGroups()
	for _, one := range detail.Streams {
		group := before[one.RaftGroup]
		report.Streams[one.Name] = replica{
			Group: one.RaftGroup, Replicas: one.Config.Replicas, First: one.State.FirstSeq, Last: one.State.LastSeq, Deleted: one.State.NumDeleted, KeepsAll: storecheck.KeepsAll(one.Config),
			Applied: group.Applied, Committed: after[one.RaftGroup].Committed, CatchingUp: group.Leader == "" || group.CatchingUp || group.Paused,
		}
	}
	return report
}

// lacksMessagesOf reports whether r lacks messages that another replica still has, although that one is not behind.
func (r replica) lacksMessagesOf(other replica) bool {
	settled := r.Group != "" && r.Group == other.Group && !r.CatchingUp && !other.CatchingUp && other.Applied >= r.Committed && r.Last <= other.Last
	return settled && other.First > 0 && (other.First <= r.First && other.Deleted < r.Deleted || r.KeepsAll && other.KeepsAll && other.First < r.First)
}

// compareReplicas finds the topics that have lost messages on this server only, until ctx ends. NATS never compares replicas, and
// after a crash, the files cannot show whether a block was truncated or removed on purpose.
func (s *Server) compareReplicas(ctx context.Context) {
	var suspects map[string]bool
	for pause := firstComparison; backoff.Sleep(ctx, pause); pause = min(2*pause, longestComparison) {
		own := s.storeReport()
		others, err := gather[storeReport](s.disk, reportSubject, own.Name)
		if err != nil {
			continue
		}
		lacking := map[string]bool{}
		for name, r := range own.Streams {
			if !storecheck.IsTopic(name) || !r.lacksMessagesOf(others[0].Streams[name]) || !r.lacksMessagesOf(others[1].Streams[name]) {
				continue
			}
			if lacking[name] = true; suspects[name] {
				store := storecheck.Stream(s.guard.dir, name)
				s.guard.report(store, &storecheck.Damage{Cause: fmt.Sprintf("%s lacks messages that both other replicas have", store)})
			} else {
				pause = firstComparison / 2
			}
		}
		suspects = lacking
	}
}
