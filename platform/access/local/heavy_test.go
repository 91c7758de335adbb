package local

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/jdbc"
	"github.com/weirstream/weir/platform/record/connector/redis"
)

func init() { connectors.Include([]connector.Connector{redis.Connector, jdbc.Connector}) }
