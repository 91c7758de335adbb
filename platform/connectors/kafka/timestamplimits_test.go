package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheTopicDecidesWhichTimestampsAreValid(t *testing.T) {
	const unlimited, day = "9223372036854775807", "86400000"
	for _, c := range []struct {
		config       map[string]string
		past, future bool // whether a record that is two days away is accepted
	}{
		{map[string]string{"before.max.ms": unlimited, "after.max.ms": unlimited}, true, true},
		{map[string]string{"before.max.ms": day, "after.max.ms": day + "0"}, false, true},
		{map[string]string{"before.max.ms": unlimited, "after.max.ms": day}, true, false},
		{map[string]string{"difference.max.ms": day}, false, false},
		{map[string]string{"before.max.ms": day, "after.max.ms": day, "type": "LogAppendTime"}, true, true},
	} {
		var configs []kadm.Config
		for name, value := range c.config {
			configs = append(configs, kadm.Config{Key: "message.timestamp." + name, Value: &value})
		}
		var topic traits
		topic.setTimestampLimits(configs)
		for offset, want := range map[time.Duration]bool{-48 * time.Hour: c.past, 0: true, 48 * time.Hour: c.future} {
			if err := topic.refuse(&kgo.Record{Timestamp: time.Now().Add(offset)}); (err == nil) != want {
				t.Errorf("%v, %v from now: got %v", c.config, offset, err)
			}
		}
	}
}
