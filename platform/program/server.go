package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"strings"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta"
)

// runServer runs a server until the context ends.
func (p Program) runServer(ctx context.Context, o cli.ServerOptions) error {
	if err := failpoint.FromEnv(); err != nil {
		return err
	}
	log, err := serverLog(o.Log, o.LogLevel, o.LogFormat)
	if err != nil {
		return err
	}
	peers, err := raftPeers(o.RaftPeers)
	if err != nil {
		return err
	}
	defer memory.Tend()()
	s, err := server.Start(ctx, server.Options{
		DataDir: o.DataDir, Listen: o.Listen, Postgres: o.Postgres, Auth: o.Auth, PlainHTTP: o.PlainHTTP, TLS: o.TLS, SecretsKeyFile: o.SecretsKey, FirstTokens: o.FirstTokens, Durability: server.Durability(o.Durability), BlobURL: o.BlobURL, NATSURL: o.NATSURL, NATSDomain: o.NATSDomain, NATSLogin: natsLogin(o.NATSLogin), NATSSyncsAlways: o.NATSSyncsAlways, LogBytes: signed(o.LogBytes), NATSListen: o.NATSListen,
		NATSPeers: o.NATSPeers, NATSClusterListen: o.NATSClusterListen,
		NodeID: o.NodeID, RaftListen: o.RaftListen, RaftPeers: peers, AwaitJoin: o.AwaitJoin, Slots: o.Slots, Version: p.Build().Version, Revision: p.Build().Revision, Log: log,
		OwnsProcess: true, StateBackend: p.StateBackend, MemoryBytes: signed(o.Memory.ProcessBytes), QueryBytes: signed(o.Memory.QueryBytes),
		QueryTimeout: o.Memory.QueryTimeout,
		EagerBytes:   orNone(o.EagerMiB), StateBytes: int64(o.StateMiB) << 20, CacheBytes: orNone(o.CacheMiB), CachePercent: o.CachePercent,
		MetricsTo: o.MetricsTo, MetricsEvery: o.MetricsEvery, MetricsHeaders: o.MetricsHeaders, TracesTo: o.TracesTo, TracesShare: o.TracesShare,
		SavepointInterval: o.SavepointInterval, SavepointRetention: o.SavepointRetention,
		LetterAge: o.LetterAge, LetterBytes: signed(o.LetterBytes),
		Roles: rolesOf(o.Roles), Join: o.Join, Advertise: o.Advertise, Trust: o.Trust, RaftTLS: o.RaftTLS, SignIn: o.SignIn, CORSOrigins: o.CORSOrigins, ShareCredentials: o.ShareCredentials, LocalReads: o.LocalReads, Token: o.Token,
	})
	if err != nil {
		return err
	}
	if o.Ready != nil {
		o.Ready(s.URL())
	}
	select {
	case <-ctx.Done():
	case <-s.Failed():
		return errors.Join(s.Err(), s.Close())
	}
	if s.Leaves() {
		return errors.Join(s.Drain(o.Patience, o.Abandon, o.Draining), s.Close())
	}
	return s.Close()
}

// orNone is what the server takes of sizes: there, 0 is the default, and a flag of 0
// means none, which is refused where some is needed.
func orNone(mib int) int64 {
	if mib <= 0 {
		return -1
	}
	return int64(mib) << 20
}

func signed(bytes uint64) int64 { return int64(min(bytes, math.MaxInt64)) }

func natsLogin(l cli.NATSLogin) embednats.Login {
	return embednats.Login{File: l.File, Text: l.Text, CA: l.TLS.CA, Cert: l.TLS.Cert, Key: l.TLS.Key}
}

func rolesOf(flags []string) (roles []server.Role) {
	for _, f := range flags {
		roles = append(roles, server.Role(f))
	}
	return roles
}

func raftPeers(flags []string) ([]raftmeta.Peer, error) {
	var peers []raftmeta.Peer
	for _, f := range flags {
		id, address, ok := strings.Cut(f, "=")
		if !ok || id == "" || address == "" {
			return nil, fmt.Errorf("invalid peer %q: expected ID=HOST:PORT", f)
		}
		peers = append(peers, raftmeta.Peer{ID: id, Address: address})
	}
	return peers, nil
}

func serverLog(w io.Writer, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if level != "" {
		if err := l.UnmarshalText([]byte(level)); err != nil {
			return nil, fmt.Errorf("invalid --log-level %s: use debug, info, warn or error", level)
		}
	}
	options := &slog.HandlerOptions{Level: l}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, options)), nil
	}
	return slog.New(slog.NewTextHandler(w, options)), nil
}
