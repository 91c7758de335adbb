package statefunfile

import (
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/kafka"
	"github.com/weirstream/weir/platform/connectors/kinesis"
	"github.com/weirstream/weir/platform/record/connector"
)

func init() { connectors.Include([]connector.Connector{kafka.Connector, kinesis.Kind.Connector()}) }
