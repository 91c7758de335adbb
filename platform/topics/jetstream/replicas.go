package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// sharedReplicas is the number of replicas of the streams that belong to no topic.
const sharedReplicas = 3

// hasFewServers reports whether NATS has rejected a stream's number of replicas.
func hasFewServers(err error) bool {
	rejected, ok := errors.AsType[*nats_js.APIError](err)
	return ok && (rejected.ErrorCode == noPeers || rejected.ErrorCode == noReplicas)
}

// RestoreReplicas adds the replicas that streams did not get because a server was down when they were created. It covers the
// topics, this package's shared streams, and others that should have three replicas. It returns the changed
// streams, and leaves any that NATS has too few servers for.
func RestoreReplicas(ctx context.Context, nc *nats.Conn, topics []Topic, shared ...string) (changed []string, err error) {
	wanted := map[string]Topic{}
	for _, name := range append(shared, announcementStream, movedKeysStream) {
		wanted[name] = Topic{Name: name, Stream: name, Replicas: sharedReplicas}
	}
	for _, t := range topics {
		for _, shard := range t.Shards() {
			wanted[shard.Stream] = shard
		}
	}
	js, err := jsdomain.New(nc)
	if err != nil {
		return nil, err
	}
	list := js.ListStreams(ctx)
	for info := range list.Info() {
		t, ok := wanted[info.Config.Name]
		if !ok || info.Config.Replicas != 1 || t.Replicas <= 1 || t.Incarnation != 0 && (!t.Owns(info.Config.Metadata) || !t.owns(info.Config.Metadata[metadataOwner])) {
			continue
		}
		failure := t.edit(ctx, nc, func(config map[string]any) bool {
			config["num_replicas"] = json.Number(strconv.Itoa(t.Replicas))
			return true
		})
		if failure == nil {
			changed = append(changed, t.Stream)
		} else if !hasFewServers(failure) {
			err = errors.Join(err, fmt.Errorf("add replicas to stream %s: %w", t.Stream, failure))
		}
	}
	return changed, errors.Join(err, list.Err())
}
