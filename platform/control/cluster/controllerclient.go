package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// QueryUID is that of a query's job, which no catalog has: it ends with its namespace.
const QueryUID = "query-"

// ReadTokenQueryUID replaces QueryUID if the caller has the read role.
const ReadTokenQueryUID = QueryUID + "read-"

// ReachOf finds the limits on what connectors reach, of a pipeline's namespace or of one that is named.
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

// FindReach asks the controllers for those limits.
func (c *Client) FindReach(ctx context.Context, namespace, uid string) (out *weirv1.FindReachResponse, err error) {
	err = c.insist(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.FindReach(ctx, connect.NewRequest(&weirv1.FindReachRequest{Namespace: namespace, Pipeline: uid}))
		if err == nil {
			out = r.Msg
		}
		if connect.CodeOf(err) == connect.CodeUnimplemented {
			return errors.ErrUnsupported
		}
		return err
	})
	return out, err
}
