module github.com/weirstream/weir/platform/proof/sdktest/go

go 1.27.0

require (
	github.com/apache/flink-statefun/statefun-sdk-go/v3 v3.3.0
	github.com/weirstream/weir/sdk/go v0.0.0
)

require google.golang.org/protobuf v1.26.0 // indirect

replace github.com/weirstream/weir/sdk/go => ../../../../sdk/go
