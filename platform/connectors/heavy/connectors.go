//go:build !light

package heavy

import (
	"github.com/weirstream/weir/platform/connectors/iceberg"
	"github.com/weirstream/weir/platform/connectors/jdbc"
	"github.com/weirstream/weir/platform/connectors/kafka"
	"github.com/weirstream/weir/platform/connectors/kinesis"
	"github.com/weirstream/weir/platform/connectors/mysql"
	"github.com/weirstream/weir/platform/connectors/postgres"
	"github.com/weirstream/weir/platform/connectors/redis"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connectors is the argument of all.Include.
var Connectors = []connector.Connector{
	kafka.Connector,
	kafka.Mirror,
	jdbc.Connector,
	postgres.CDC,
	postgres.Mirror,
	mysql.Connector,
	mysql.CDC,
	mysql.Mirror,
	iceberg.Connector,
	iceberg.Mirror,
	kinesis.Kind.Connector(),
	redis.Connector,
}
