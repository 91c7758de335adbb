package server

import (
	"context"
	"errors"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// localCluster implements clusterAccess with a controller's own catalog. A follower calls the leader where its catalog
// could be outdated, or where the catalog must change.
type localCluster struct {
	raft      *raftNode
	security  *security
	ownership *ownership
	services  *services
}

func (c *localCluster) id() string          { return c.raft.clusterID() }
func (c *localCluster) claimant() string    { return dirorigin.Digest(c.ownership.streamOwner().ID) }
func (c *localCluster) exchangeKey() string { return c.raft.exchangeKey() }

func (c *localCluster) leader() cluster.Leader {
	if c.raft.client == nil {
		return c.services.desk
	}
	return c.raft.client.Client
}

func (c *localCluster) raftAddresses() (addresses []string) {
	for n := range c.raft.View().Nodes() {
		addresses = append(addresses, n.RaftAddress)
	}
	return addresses
}

func (c *localCluster) findTopic(_ context.Context, namespace, name string) (jetstream.Topic, error) {
	t, ok := c.services.topics.Topic(namespace, name)
	if !ok {
		return t, topicNotFound(namespace, name)
	}
	return t, nil
}

func (c *localCluster) ensureTopic(ctx context.Context, namespace, name string, partitions int) (jetstream.Topic, error) {
	if c.raft.client != nil {
		return c.raft.client.createTopic(ctx, namespace, name, partitions, c.id)
	}
	if err := c.services.topics.CreateIfMissing(ctx, namespace, name, partitions); errors.Is(err, catalog.ErrInvalid) {
		return jetstream.Topic{}, connector.InvalidConfig(err)
	} else if err != nil {
		return jetstream.Topic{}, err
	}
	return c.findTopic(ctx, namespace, name)
}

func (c *localCluster) topicWriters(ctx context.Context, request source.WritersRequest) (source.Writers, error) {
	if c.raft.follows() {
		return c.raft.client.topicWriters(ctx, request)
	}
	return c.services.topicProgress.Writers(ctx, request)
}

func (c *localCluster) followView(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
	if c.raft.follows() {
		return c.raft.client.FollowView(ctx, r, receive)
	}
	return c.services.views.FollowEntries(ctx, r, receive)
}

func (c *localCluster) namespaceLimits(ctx context.Context, who connector.Caller) (*allowlist.Limits, error) {
	namespace, l, err := cluster.ReachOf(c.raft.View(), who.Namespace, who.PipelineUID)
	switch {
	case err == nil:
		return allowlist.Parse(namespace, l.Hosts, l.Folders)
	case c.raft.follows(): // its catalog may not contain the pipeline yet
		return c.raft.client.namespaceLimits(ctx, who)
	}
	return nil, err
}

func (c *localCluster) openSecret(_ context.Context, namespace, name string) ([]byte, error) {
	return rpc.OpenSecret(c.raft.View(), c.security.ring, namespace, name)
}
