package resync

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/postgres"
)

func init() { connectors.Include([]connector.Connector{postgres.CDC}) }
