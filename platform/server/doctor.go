package server

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/control/controller"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// checks are what the doctor looks at.
func (c *controllerRole) checks() []rpc.Check {
	hint := "start the server without --durability interval"
	guarantee := "acknowledged writes are synced to disk"
	if c.broker.embedded == nil && !c.options.NATSSyncsAlways {
		guarantee = "no topic has a single replica; acknowledged writes survive a simultaneous power failure of the NATS servers only with sync_interval: always, which you can declare with --nats-sync-always"
		hint = "set sync_interval: always on the external NATS server and pass --nats-sync-always, or use three replicas per stream: nats stream edit STREAM --replicas 3"
	}
	checks := []rpc.Check{
		rpc.CheckDisk(c.options.DataDir),
		c.objects.checkAccess(),
		c.checkServed(),
		c.ownership.withOriginFindings(c.gc.checkOwnership()),
		c.checkTiering(),
		rpc.CheckExposure(c.ports()),
		checkTLS(c.tls, c.options.Clock),
		c.peers.checkPeers(),
		c.peers.checkProcesses(),
		rpc.CheckNamespaces(c.raft.View, c.gated),
		rpc.CheckTokens(c.raft.View, c.options.Clock),
		rpc.CheckClock(c.raft.Node, c.options.Clock),
		rpc.CheckRaft(c.raft.Node),
		rpc.CheckWorkers(c.raft.Node, c.services.scheduler.Lost),
		c.checkMemory(),
		c.checkApart(),
		rpc.CheckSecrets(c.raft.Node, c.security.ring),
		rpc.CheckNATS(c.nats.conn, c.natsTrouble, c.broker.natsSpace),
		c.broker.checkNATSPermissions(),
		rpc.CheckDurability(func() []string { return c.durability(catalog.ExactlyOnce) }, hint, guarantee),
		c.broker.checkTopics(),
		c.withIncompleteResults(c.withKnownFaults(rpc.CheckPipelines(c.raft.Node, c.stuckText, c.services.pipelines.Status.CheckpointProblem, c.services.pipelines.Status.WaitsFor, c.services.pipelines.Status.Outage))),
		c.sources.checkWAL(),
		rpc.CheckCheckpoints(c.raft.Node, c.objects.uncachedBlobs(), controller.ManifestName, controller.TotalBytes, false),
		c.raft.checkCatalogFiles(),
		rpc.CheckCheckpoints(c.raft.Node, c.objects.uncachedBlobs(), controller.ManifestName, controller.TotalBytes, true),
		c.broker.checkStoredTopics(),
		c.broker.checkHistory(),
		c.checkDefinitions(),
	}
	if c.broker.embedded != nil {
		checks = append(checks, c.broker.checkStreams(false))
	}
	if c.objects.tier != nil {
		checks = append(checks, c.objects.checkCheckpointLog())
	}
	return checks
}

// ports are those that others may reach, with what protects them.
func (n *node) ports() []rpc.Port {
	raftTLS := n.options.raftAuth() != raftOpen // only exposed ports are reported
	return []rpc.Port{
		{Flag: "--listen", Address: n.options.Listen, Authenticates: n.gated, Encrypts: n.tls != nil},
		{Flag: "--nats-listen", Address: n.options.NATSListen, Authenticates: n.options.natsRequiresTokens(), Encrypts: n.gated && n.tls != nil},
		{Flag: "--raft-listen", Address: n.options.RaftListen, Authenticates: raftTLS, Encrypts: raftTLS},
	}
}

// checkServed tells what workers cost that do not see the folder of objects.
func (c *controllerRole) checkServed() rpc.Check {
	return rpc.Check{Name: "objects", Do: func(context.Context) ([]rpc.Finding, error) {
		if c.served == nil {
			return []rpc.Finding{{Severity: rpc.OK, Text: "every process accesses the object store directly"}}, nil
		}
		var bytes uint64
		for _, n := range c.served.Numbers() {
			bytes += n.Bytes
		}
		if bytes == 0 {
			return []rpc.Finding{{Severity: rpc.OK, Text: "all workers access " + shownURL(c.options.blobURL()) + " directly"}}, nil
		}
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf("workers without direct access to %s use this controller as a proxy: %d MiB transferred since it started", shownURL(c.options.blobURL()), bytes>>20),
			Hint: "set --blob to an object storage bucket so that workers can access objects directly"}}, nil
	}}
}
