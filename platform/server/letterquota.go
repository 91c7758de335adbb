package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// defaultLetterQuota limits a dead-letter topic without a retention, so that one pipeline cannot fill the storage of all others.
const defaultLetterQuota = 1 << 30

// checkLetterQuota implements sink.Deps.CheckLetters.
func (e *executor) checkLetterQuota(ctx context.Context, config json.RawMessage) error {
	var sink struct{ Options struct{ Topic string } }
	if err := json.Unmarshal(config, &sink); err != nil {
		return err
	}
	namespace, name, _ := strings.Cut(sink.Options.Topic, "/")
	t, err := e.cluster.findTopic(ctx, namespace, name)
	if err != nil || !t.Late || t.MaxAge > 0 || t.MaxBytes > 0 || t.MaxMessages > 0 { // the user has created the topic, or chosen a retention
		return err
	}
	js, err := jsdomain.New(e.nats.conn)
	if err != nil {
		return err
	}
	stream, err := js.Stream(ctx, t.Normalize().Stream)
	if err != nil {
		return err
	}
	info, quota := stream.CachedInfo(), cmp.Or(e.options.letterQuota, defaultLetterQuota)
	if required := info.Config.MaxBytes; required > 0 { // by the NATS account; the stream discards dead letters at that size
		quota = min(quota, uint64(required)/2)
	}
	if info.State.Bytes < quota {
		return nil
	}
	return connector.InvalidConfig(fmt.Errorf("dead-letter topic %s has reached its quota of %d MiB; free it with weir deadletter delete, or set a retention with weir topic set", name, quota>>20))
}
