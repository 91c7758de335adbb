package local

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/jdbc"
	"github.com/weirstream/weir/platform/connectors/redis"
	"github.com/weirstream/weir/platform/record/connector"
)

func init() { connectors.Include([]connector.Connector{redis.Connector, jdbc.Connector}) }
