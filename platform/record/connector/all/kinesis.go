//go:build !light

package all

import "github.com/weirstream/weir/platform/record/connector/kinesis"

var kinesisConnector = messages(kinesis.Kind)
