package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/weirstream/weir/platform/base/auth"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// describeSource infers the columns of a source. The options choose the server that receives the namespace's secrets,
// so the caller must be allowed to deploy pipelines.
func (c *controllerRole) describeSource(ctx context.Context, namespace, kind string, options json.RawMessage) (connector.Description, error) {
	if role := auth.From(ctx).Role; role != catalog.RoleDeploy && role != catalog.RoleAdmin {
		return connector.Description{}, fmt.Errorf("schema inference requires the %s role", catalog.RoleDeploy)
	}
	if kind == connectors.Topic {
		return c.describeTopic(ctx, namespace, options)
	}
	d, err := connectors.Describe(ctx, c.exec.environment(), namespace, kind, options)
	if err != nil {
		return d, errors.New(c.hidden.Text(connector.Plain(err)))
	}
	return d, nil
}

func (c *controllerRole) describeTopic(ctx context.Context, namespace string, options json.RawMessage) (d connector.Description, err error) {
	var source struct{ Topic string }
	if err := json.Unmarshal(options, &source); err != nil {
		return d, err
	}
	return c.services.topics.DescribeTable(ctx, namespace, source.Topic)
}

func (c *controllerRole) checkDestination(ctx context.Context, namespace string, sink *jobgraph.Operator) error {
	return c.trials().CheckDestination(ctx, namespace, sink)
}

func (c *controllerRole) hasRows(ctx context.Context, namespace string, sink *jobgraph.Operator) bool {
	return c.trials().HasRows(ctx, namespace, sink)
}

func (c *controllerRole) countPending(ctx context.Context, p *catalog.Pipeline, sink *jobgraph.Operator) (int, error) {
	return c.trials().CountPending(ctx, p, sink)
}
