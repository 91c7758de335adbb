package kafka

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestAnUpdatingSinkStopsAtARecreatedTopic(t *testing.T) {
	placement := func(id byte) *keyPlacement {
		return newKeyPlacement(&SinkConfig{Topic: "t", NewKey: byText, Mode: connector.Upsert}, &traits{id: [16]byte{id}, leaders: []int32{1, 1}})
	}
	for earlier, recreated := range map[string]bool{placement(1).TableID(): true, placement(0).TableID(): false, "t:2": false, "other:2:01": false} {
		if _, err := placement(2).CheckReplacement(earlier); (err != nil) != recreated || recreated && !strings.Contains(err.Error(), "recreated") {
			t.Errorf("after %s: got %v", earlier, err)
		}
	}
}
