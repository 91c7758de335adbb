package statefunfile

import (
	"github.com/weirstream/weir/platform/record/connector"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/kafka"
	"github.com/weirstream/weir/platform/record/connector/kinesis"
)

func init() { connectors.Include([]connector.Connector{kafka.Connector, kinesis.Kind.Connector()}) }
