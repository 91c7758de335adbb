//go:build !light

package heavy

import (
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/iceberg"
	"github.com/weirstream/weir/platform/record/connector/jdbc"
	"github.com/weirstream/weir/platform/record/connector/kafka"
	"github.com/weirstream/weir/platform/record/connector/kinesis"
	"github.com/weirstream/weir/platform/record/connector/mysql"
	"github.com/weirstream/weir/platform/record/connector/postgres"
	"github.com/weirstream/weir/platform/record/connector/redis"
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
