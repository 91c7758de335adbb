package rpc

import (
	"testing"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func FuzzStrictLimitsCodec(f *testing.F) {
	f.Add([]byte(`{"name":"a","limits":{"slots":2,"directories":"none"}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var codec strictLimitsCodec
		var first, second weirv1.SetNamespaceLimitsRequest
		if codec.Unmarshal(data, &first) != nil {
			return
		}
		if text, err := codec.Marshal(&first); err != nil || codec.Unmarshal(text, &second) != nil || !proto.Equal(&first, &second) {
			t.Errorf("the request changes in a round trip: %s, %v", text, err)
		}
	})
}
