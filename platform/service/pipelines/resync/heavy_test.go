package resync

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/postgres"
	"github.com/weirstream/weir/platform/record/connector"
)

func init() { connectors.Include([]connector.Connector{postgres.CDC}) }
