package rpc

import (
	"fmt"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// withStrictLimits replaces Connect's JSON codecs, which ignore unknown fields. An ignored limit would leave a
// namespace unrestricted although the call succeeds.
var withStrictLimits = connect.WithHandlerOptions(connect.WithCodec(strictLimitsCodec("json")), connect.WithCodec(strictLimitsCodec("json; charset=utf-8")))

type strictLimitsCodec string

func (c strictLimitsCodec) Name() string { return string(c) }

func (strictLimitsCodec) Marshal(message any) ([]byte, error) {
	m, ok := message.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("%T is not a Protobuf message", message)
	}
	return protojson.Marshal(m)
}

func (strictLimitsCodec) Unmarshal(data []byte, message any) error {
	m, ok := message.(proto.Message)
	if !ok {
		return fmt.Errorf("%T is not a Protobuf message", message)
	}
	_, setsLimits := m.(*weirv1.SetNamespaceLimitsRequest)
	return protojson.UnmarshalOptions{DiscardUnknown: !setsLimits}.Unmarshal(data, m)
}
