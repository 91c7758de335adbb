package server

import (
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// clusterAccess is what connectors, operators and the worker require of the catalog and the leader. A controller uses
// localCluster, and a dedicated worker remoteCluster.
type clusterAccess interface {
	// id returns the cluster's ID, which is empty until the first leader has created it.
	id() string
	// claimant returns the ID in the cluster's output claims, which differs between a data directory and its copy.
	claimant() string
	// exchangeKey returns the Authorization header of requests between the processes, or an empty string.
	exchangeKey() string
	// leader returns the recipient of a worker's reports.
	leader() cluster.Leader
	// raftAddresses returns the Raft ports that are known to this process.
	raftAddresses() []string

	findTopic(ctx context.Context, namespace, name string) (jetstream.Topic, error)
	// ensureTopic is like findTopic, but creates a missing topic.
	ensureTopic(ctx context.Context, namespace, name string, partitions int) (jetstream.Topic, error)
	// topicWriters implements source.Deps.Writers.
	topicWriters(context.Context, source.WritersRequest) (source.Writers, error)
	// followView streams a materialized view from the leader.
	followView(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error
	namespaceLimits(context.Context, connector.Caller) (*allowlist.Limits, error)
	openSecret(ctx context.Context, namespace, name string) ([]byte, error)
}

func topicNotFound(namespace, name string) error {
	return fmt.Errorf("topic %s not found in namespace %s: %w", name, namespace, connector.ErrPermanent)
}

// keyHeader returns the Authorization header for a cluster's key, or an empty string if there is no key yet.
func keyHeader(key string) string {
	if key == "" {
		return ""
	}
	return auth.Bearer(key)
}

// requireClusterKey wraps a handler so that it rejects callers that do not present the cluster's key.
func requireClusterKey(access clusterAccess, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		key := access.exchangeKey()
		// A follower of a new cluster can listen before the key exists.
		if key == "" && !rpc.FromOwner(r.Context()) || key != "" && subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(key)) != 1 {
			http.Error(w, "this worker exchanges records only with processes in its own cluster", http.StatusForbidden)
			return
		}
		admission.Exempt(r)
		next(w, r)
	}
}
