package cluster

import (
	"context"
	"fmt"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// QueryUID returns the UID of an ad hoc query's job. It is not in the catalog, and it ends with the
// namespace.
const QueryUID = "query-"

// ReadTokenQueryUID replaces QueryUID if the caller has the read role.
const ReadTokenQueryUID = QueryUID + "read-"

// OfflineQueryUID replaces ReadTokenQueryUID if the query may not connect to any host.
const OfflineQueryUID = ReadTokenQueryUID + "offline-"

// ReachOf returns the connector allowlists of a pipeline's namespace, or of a named namespace.
func ReachOf(state *catalog.State, namespace, uid string) (string, catalog.Limits, error) {
	if p, ok := state.Pipeline(uid); ok {
		namespace = p.Namespace
	} else if rest, ok := strings.CutPrefix(uid, QueryUID); ok {
		_, namespace, _ = strings.Cut(rest, ".")
	} else if uid != "" {
		return "", catalog.Limits{}, fmt.Errorf("pipeline %s is not in the catalog", uid)
	}
	if namespace == "" {
		namespace = catalog.DefaultNamespace
	}
	if n, ok := state.Namespace(namespace); ok {
		return namespace, n.Limits, nil
	}
	return namespace, catalog.Limits{}, nil
}

// FindReach requests the connector allowlists from the controllers.
func (c *Client) FindReach(ctx context.Context, namespace, uid string) (out *weirv1.FindReachResponse, err error) {
	err = c.insist(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.FindReach(ctx, connect.NewRequest(&weirv1.FindReachRequest{Namespace: namespace, Pipeline: uid}))
		if err == nil {
			out = r.Msg
		}
		return err
	})
	return out, err
}
