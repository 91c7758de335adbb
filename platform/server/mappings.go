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
func (s *process) topicOptions() topics.Options {
	o := topics.Options{Node: s.node, Conn: s.conn, NATSURL: embednats.Public(s.NATSURL()), Sync: s.syncNATS, CheckOwner: s.verifyOwner, Owner: s.streamOwner, Log: s.log(), Clock: s.options.Clock}
	o.SyncDelay, o.DeleteObject = s.natsSyncDelay(), s.blobs.Delete
	o.AlwaysReplicate, o.NATSTokens = s.options.clustersNATS(), s.options.natsRequiresTokens()
	if s.nats != nil {
		o.PurgePoint, o.HasFiles, o.DiskFull = s.nats.PurgePoint, s.nats.HasFiles, s.diskFull
		o.SetMapping, o.Trouble, o.Acknowledge = s.nats.SetMapping, s.nats.Trouble, s.nats.Acknowledge
		return o
	}
	o.CheckMapping = func(ctx context.Context, t jetstream.Topic) error {
		return s.probeNATS(t.Sharded(), func(nc *nats.Conn) error {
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
func (s *process) probeNATS(every bool, probe func(*nats.Conn) error) error {
	if s.nats != nil {
		return probe(s.conn)
	}
	urls := []string{s.options.NATSURL}
	if every {
		urls = strings.Split(s.options.NATSURL, ",")
	}
	var unreachable []error
	for _, url := range urls {
		quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		nc, err := s.connectNATS(strings.TrimSpace(url), "weir-probe", quiet)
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
func (s *process) mappingFindings(ctx context.Context) ([]rpc.Finding, error) {
	var sharded []jetstream.Topic
	for t := range s.node.View().Topics("") {
		if t.Streams > 1 && len(sharded) < maxTopicProbes {
			sharded = append(sharded, topics.Convert(t))
		}
	}
	if len(sharded) == 0 {
		return nil, nil
	}
	var found []rpc.Finding
	err := s.probeNATS(true, func(nc *nats.Conn) error {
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
func (s *process) checkTopics() rpc.Check {
	streams := rpc.CheckTopics(s.node, s.conn, s.singleNATS())
	return rpc.Check{Name: streams.Name, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		found, err := streams.Do(ctx)
		if err != nil {
			return nil, err
		}
		wrong, err := s.mappingFindings(ctx)
		return append(wrong, found...), err
	}}
}
