package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// topicOptions configures the topic service. Weir sets the subject mappings of the embedded NATS, and only tests those of
// an external one.
func (c *controllerRole) topicOptions() topics.Options {
	o := topics.Options{Node: c.raft.Node, Conn: c.nats.conn, NATSURL: embednats.Public(c.nats.url()), Sync: c.broker.syncNATS, CheckOwner: c.ownership.verifyOwner, Owner: c.ownership.streamOwner, Log: c.log(), Clock: c.options.Clock}
	o.SyncDelay, o.DeleteObject = c.nats.natsSyncDelay(), c.objects.blobs.Delete
	o.AlwaysReplicate, o.NATSTokens = c.options.clustersNATS(), c.options.natsRequiresTokens()
	if c.broker.embedded != nil {
		o.PurgePoint, o.HasFiles, o.DiskFull = c.broker.embedded.PurgePoint, c.broker.embedded.HasFiles, c.broker.diskFull
		o.SetMapping, o.Trouble, o.Acknowledge = c.broker.embedded.SetMapping, c.broker.embedded.Trouble, c.broker.embedded.Acknowledge
		return o
	}
	o.CheckMapping = func(ctx context.Context, t jetstream.Topic) error {
		return c.broker.probeNATS(t.Sharded(), func(nc *nats.Conn) error {
			if err := jetstream.CheckMapping(ctx, nc, t); err != nil {
				return err
			}
			return jetstream.CheckDomains(ctx, nc, t)
		})
	}
	return o
}

// probeNATS calls probe with a separate connection, which ignores permission errors. With every, it does so for each
// reachable server of the configured list, because each server has its own mappings.
func (b *broker) probeNATS(every bool, probe func(*nats.Conn) error) error {
	if b.embedded != nil {
		return probe(b.nats.conn)
	}
	urls := []string{b.options.NATSURL}
	if every {
		urls = strings.Split(b.options.NATSURL, ",")
	}
	var unreachable []error
	for _, url := range urls {
		quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		nc, err := b.nats.connectNATS(strings.TrimSpace(url), "weir-probe", quiet)
		if err != nil {
			unreachable = append(unreachable, err)
			continue
		}
		err = probe(nc)
		nc.Close()
		if err != nil {
			return err
		}
	}
	if len(unreachable) == len(urls) {
		return errors.Join(unreachable...)
	}
	return nil
}

// mappingFindings tests the subject mappings of the topics that have several streams.
func (b *broker) mappingFindings(ctx context.Context) ([]rpc.Finding, error) {
	var sharded []jetstream.Topic
	for t := range b.raft.View().Topics("") {
		if t.Streams > 1 && len(sharded) < maxTopicProbes {
			sharded = append(sharded, topics.Convert(t))
		}
	}
	if len(sharded) == 0 {
		return nil, nil
	}
	var found []rpc.Finding
	err := b.probeNATS(true, func(nc *nats.Conn) error {
		for _, t := range sharded {
			err := jetstream.CheckMapping(ctx, nc, t)
			if errors.Is(err, jetstream.ErrMapping) {
				text := fmt.Sprintf("topic %s does not receive records from plain NATS clients correctly: %v", catalog.Key(t.Namespace, t.Name), err)
				found = append(found, rpc.Finding{Severity: rpc.Error, Text: text, Hint: t.MappingHint()})
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	return found, err
}

// checkTopics adds the findings about subject mappings to those about streams.
func (b *broker) checkTopics() rpc.Check {
	streams := rpc.CheckTopics(b.raft.Node, b.nats.conn, b.singleNATS())
	return rpc.Check{Name: streams.Name, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		found, err := streams.Do(ctx)
		if err != nil {
			return nil, err
		}
		wrong, err := b.mappingFindings(ctx)
		return append(wrong, found...), err
	}}
}
