package embednats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
)

// A server with a new disk has forgotten the entries that it acknowledged, and only one other server may still have them.
// Together with the third, it could elect a leader that lacks those entries, or follow a deposed one. JetStream discounts
// its vote only until it has received its first entry.
//
// A server with an empty directory therefore first connects without JetStream, and asks both others for the ends of their
// Raft logs. They are a majority, so they catch up with each other. It joins when they have, because no entry then depends
// on the lost disk. The same rule creates a cluster only if all three directories are empty.

const (
	statusSubject = "$WEIR.MEMBER"
	statusTimeout = time.Second
	statusPause   = 100 * time.Millisecond
	// admissionWarnEvery is how often a waiting server logs the reason.
	admissionWarnEvery = 10 * time.Second

	metaGroup    = "_meta_" // JetStream's Raft group for stream definitions
	catalogGroup = "catalog"
)

// LogEnd identifies the last entry of a Raft log.
type LogEnd struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

func (e LogEnd) before(o LogEnd) bool {
	return e.Term < o.Term || e.Term == o.Term && e.Index < o.Index
}

// memberStatus is a server's reply on statusSubject.
type memberStatus struct {
	Name string `json:"name"`
	// Starting means that Logs may be incomplete.
	Starting bool `json:"starting,omitempty"`
	// CatalogOnly means that Starting is set only because the catalog is not open.
	CatalogOnly bool `json:"catalog_only,omitempty"`
	// Damaged has the names of the damaged stores because of which the server waits without JetStream.
	Damaged []string `json:"damaged,omitempty"`
	// Logs is indexed by Raft group. It is empty if the server has no data.
	Logs map[string]LogEnd `json:"logs,omitempty"`
	// MetaSnapshot is the index up to which a snapshot has replaced the log of metaGroup.
	MetaSnapshot uint64 `json:"meta_snapshot,omitempty"`
}

func (m memberStatus) serverName() string { return m.Name }

func (s *Server) raftGroups() map[string]server.RaftzGroup {
	groups := map[string]server.RaftzGroup{}
	for _, account := range []string{server.DEFAULT_SYSTEM_ACCOUNT, server.DEFAULT_GLOBAL_ACCOUNT} {
		if status := s.launcher.get().Raftz(&server.RaftzOptions{AccountFilter: account}); status != nil {
			for name, group := range (*status)[account] {
				groups[name] = group
			}
		}
	}
	return groups
}

func (s *Server) memberStatus(c *Cluster) memberStatus {
	status := memberStatus{Name: s.launcher.get().Name()}
	complete := s.hasMetadata() // checked first, because the metadata creates the other groups
	groups := s.raftGroups()
	if meta, ok := groups[metaGroup]; ok && meta.PIndex == 0 {
		status.Starting = len(groups) > 1 // its metadata is being repaired
		return status
	}
	status.MetaSnapshot = max(groups[metaGroup].WAL.FirstSeq, 1) - 1
	end, open := c.CatalogEnd()
	complete = complete && !s.guard.leaving.Load()
	status.Starting, status.CatalogOnly, status.Logs = !open || !complete, !open && complete, map[string]LogEnd{catalogGroup: end}
	for name, group := range groups {
		if group.Size >= ClusterSize || name == metaGroup { // a smaller group commits only on all its members
			status.Logs[name] = LogEnd{group.PTerm, group.PIndex}
		}
	}
	return status
}

func serveStatus(nc *nats.Conn, status func() memberStatus) error {
	_, err := nc.Subscribe(statusSubject, func(m *nats.Msg) { respond(m, status()) })
	return err
}

// admission contains, by Raft group, the entry that both other servers must reach. It is the newer end at the first time
// that both reported the group, so that continuous writes do not delay the admission.
type admission map[string]LogEnd

// check returns the reason why an empty server cannot join the other two yet, or nil.
func (targets admission) check(a, b memberStatus) (reason error) {
	for _, pair := range [][2]memberStatus{{a, b}, {b, a}} {
		one, other := pair[0], pair[1]
		if len(one.Logs) > 0 && len(other.Logs) == 0 && !other.Starting {
			return fmt.Errorf("only server %q has data; if two disks were lost, restore a backup to a new cluster", one.Name)
		}
		if one.Starting {
			return fmt.Errorf("server %q is still starting", one.Name)
		}
		for group, end := range one.Logs {
			reached, ok := other.Logs[group]
			if _, known := targets[group]; ok && !known && !end.before(reached) {
				targets[group] = end
			}
			if !ok || reached.before(targets[group]) && (reached.Index > 0 || !targets.allowsEmptyReplica(a, b)) {
				reason = fmt.Errorf("server %q is still catching up with Raft group %s", other.Name, group)
			}
		}
	}
	return reason
}

// allowsEmptyReplica handles a stream that was created while one of the other servers was down. That replica may be unable
// to catch up, because JetStream then requires all three votes. The election is safe once the stream is defined by a snapshot.
// The original entry could name the joining server as the first leader, which wins with the vote of an empty replica.
func (targets admission) allowsEmptyReplica(a, b memberStatus) bool {
	meta, known := targets[metaGroup]
	return known && min(a.MetaSnapshot, b.MetaSnapshot) >= meta.Index
}

// poll requests the status of the other servers, and checks it.
func (targets admission) poll(nc *nats.Conn, self string) error {
	others, err := gather[memberStatus](nc, statusSubject, self)
	if err != nil {
		return err
	}
	return targets.check(others[0], others[1])
}

// gather returns the replies of the other servers to a request, and an error unless both have replied.
func gather[T interface{ serverName() string }](nc *nats.Conn, subject, self string) (others []T, err error) {
	replies, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return nil, err
	}
	defer func() { _ = replies.Unsubscribe() }() // fails only on a closed connection
	if err := nc.PublishRequest(subject, replies.Subject, nil); err != nil {
		return nil, err
	}
	for len(others) < ClusterSize-1 {
		m, err := replies.NextMsg(statusTimeout)
		if err != nil {
			return others, fmt.Errorf("%d of the other %d servers responded; start them, and check --nats-peers, --node-id and the certificates", len(others), ClusterSize-1)
		}
		var reply T
		if err := json.Unmarshal(m.Data, &reply); err != nil {
			return others, fmt.Errorf("invalid server status: %w", err)
		}
		if reply.serverName() != self && (len(others) == 0 || others[0].serverName() != reply.serverName()) {
			others = append(others, reply)
		}
	}
	return others, nil
}

// awaitAdmission waits until a server with an empty directory can safely vote. A former member never creates a new cluster.
func awaitAdmission(ctx context.Context, o Options, former bool) error {
	return observe(ctx, o, memberStatus{Name: o.Name}, func(nc *nats.Conn) error {
		targets := admission{}
		return awaitPeers(ctx, newLogger(o.Log), "this server has an empty data directory, and waits for both other servers before it joins", func() error {
			others, err := gather[memberStatus](nc, statusSubject, o.Name)
			if err == nil {
				err = targets.check(others[0], others[1])
			}
			if err == nil && former && len(others[0].Logs) == 0 {
				return fmt.Errorf("the streams in %s are missing, and no other server has any; restore the directory, or restore a backup to a new cluster", o.DataDir)
			}
			return err
		})
	})
}

// AwaitAdmission waits until a running server can safely continue with an empty catalog. Its catalog must not be open.
func (s *Server) AwaitAdmission(ctx context.Context) error {
	targets := admission{}
	return awaitPeers(ctx, s.guard.log, "this server has no usable catalog, and waits for both other servers before it copies the catalog", func() error {
		return targets.poll(s.disk, s.launcher.get().Name())
	})
}

// observe calls use with a connection to a temporary server that joins the cluster without JetStream, and reports a status.
func observe(ctx context.Context, o Options, status memberStatus, use func(*nats.Conn) error) error {
	opts := &server.Options{
		ServerName: o.Name, JetStream: true, MaxPayload: MaxPayloadBytes, DontListen: true, NoSigs: true, AuthTimeout: handshakeTimeout.Seconds(),
	}
	o.Cluster.configure(opts)
	observer := &launcher{log: newLogger(o.Log), create: func() (*server.Server, error) {
		s, err := server.NewServer(opts)
		// The server now announces JetStream, but does not start it. If it announced none, servers without a leader would permanently
		// reduce their cluster size to two.
		opts.JetStream = false
		return s, err
	}}
	defer observer.stop()
	if err := observer.start(ctx, false); err != nil {
		return err
	}
	nc, err := connectInProcess(priorityDialer{observer}, "admission")
	if err != nil {
		return err
	}
	defer nc.Close()
	if err := serveStatus(nc, func() memberStatus { return status }); err != nil {
		return err
	}
	return use(nc)
}

// awaitPeers repeats check until it returns nil, and logs a warning meanwhile.
func awaitPeers(ctx context.Context, log *logger, warning string, check func() error) error {
	for warned := (time.Time{}); ; {
		backoff.Sleep(ctx, statusPause)
		reason := check()
		switch {
		case ctx.Err() != nil:
			return errors.Join(context.Cause(ctx), reason)
		case reason == nil:
			return nil
		case time.Since(warned) > admissionWarnEvery:
			warned = time.Now()
			log.log.Warn(warning, "reason", reason)
		}
	}
}
