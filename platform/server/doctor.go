package server

import (
	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// checks are what the doctor looks at.
func (s *process) checks() []rpc.Check {
	hint := "start the server without --durability interval"
	guarantee := "acknowledged writes are synced to disk"
	if s.nats == nil && !s.options.NATSSyncsAlways {
		guarantee = "no topic has a single replica; acknowledged writes survive a simultaneous power failure of the NATS servers only with sync_interval: always, which you can declare with --nats-sync-always"
		hint = "set sync_interval: always on the external NATS server and pass --nats-sync-always, or use three replicas per stream: nats stream edit STREAM --replicas 3"
	}
	checks := []rpc.Check{
		rpc.CheckDisk(s.options.DataDir),
		rpc.CheckBlobs(s.store, shownURL(s.blobURL())),
		s.checkServed(),
		s.withOriginFindings(s.checkOwnership()),
		s.checkTiering(),
		rpc.CheckExposure(s.ports()),
		checkTLS(s.tls, s.options.Clock),
		s.checkPeers(),
		s.checkProcesses(),
		rpc.CheckNamespaces(s.node.View, s.gated),
		rpc.CheckTokens(s.node.View, s.options.Clock),
		rpc.CheckClock(s.node, s.options.Clock),
		rpc.CheckRaft(s.node),
		rpc.CheckWorkers(s.node, s.controller.Lost),
		s.checkMemory(),
		s.checkApart(),
		rpc.CheckSecrets(s.node, s.ring),
		rpc.CheckNATS(s.conn, s.natsTrouble, s.natsSpace),
		s.checkNATSPermissions(),
		rpc.CheckDurability(func() []string { return s.durability(catalog.ExactlyOnce) }, hint, guarantee),
		s.checkTopics(),
		s.withIncompleteResults(s.withKnownFaults(rpc.CheckPipelines(s.node, s.stuckText, s.pipelines.Status.CheckpointProblem, s.pipelines.Status.WaitsFor, s.pipelines.Status.Outage))),
		s.checkWAL(),
		rpc.CheckCheckpoints(s.node, s.uncachedBlobs(), controller.ManifestName, controller.TotalBytes, false),
		s.checkCatalogFiles(),
		rpc.CheckCheckpoints(s.node, s.uncachedBlobs(), controller.ManifestName, controller.TotalBytes, true),
		s.checkStoredTopics(),
		s.checkHistory(),
		s.checkDefinitions(),
	}
	if s.nats != nil {
		checks = append(checks, s.checkStreams(false))
	}
	if s.tier != nil {
		checks = append(checks, s.checkCheckpointLog())
	}
	return checks
}

// ports are those that others may reach, with what protects them.
func (s *process) ports() []rpc.Port {
	raftTLS := s.options.raftAuth() != raftOpen // only exposed ports are reported
	return []rpc.Port{
		{Flag: "--listen", Address: s.options.Listen, Authenticates: s.gated, Encrypts: s.tls != nil},
		{Flag: "--nats-listen", Address: s.options.NATSListen, Authenticates: s.options.natsRequiresTokens(), Encrypts: s.gated && s.tls != nil},
		{Flag: "--raft-listen", Address: s.options.RaftListen, Authenticates: raftTLS, Encrypts: raftTLS},
	}
}
