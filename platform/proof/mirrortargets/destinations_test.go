package mirrortargets

import (
	"context"
	"crypto/rand"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kadm"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

func TestMain(m *testing.M) {
	code := m.Run()
	kafkatest.Stop()
	os.Exit(code)
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

type options = map[string]any

type destination struct {
	kind   string
	env    connectors.Environment
	sink   options
	source func(table, key string) options
	remove func(table string)
}

func eachDestination(t *testing.T, test func(*testing.T, *job)) {
	for name, open := range map[string]func(*testing.T) destination{"kafka": inKafka, "iceberg": inIceberg, "topic": inTopics} {
		t.Run(name, func(t *testing.T) { test(t, start(t, open(t))) })
	}
}

func inIceberg(t *testing.T) destination {
	dir := t.TempDir()
	return destination{
		kind: "iceberg", sink: options{"path": dir, "schema_name": "shop", "commit_interval": "0s"},
		source: func(table, _ string) options { return options{"path": dir + "/shop/" + table} },
		remove: func(table string) { check(os.RemoveAll(dir + "/shop/" + table)) },
	}
}

func inKafka(t *testing.T) destination {
	broker, prefix := kafkatest.Shared(t), rand.Text()
	admin := kadm.NewClient(broker.Client(t))
	return destination{
		kind: "kafka", sink: options{"brokers": broker.Address, "schema_name": prefix, "partitions": 2, "transactional_id_prefix": prefix},
		source: func(table, key string) options {
			topic := prefix + "." + table
			for open := true; open; time.Sleep(time.Millisecond) { // a broker acknowledges a commit before it writes the markers
				stable := must(admin.ListCommittedOffsets(t.Context(), topic))
				open = false
				must(admin.ListEndOffsets(t.Context(), topic)).Each(func(o kadm.ListedOffset) { open = open || stable[topic][o.Partition].Offset != o.Offset })
			}
			return options{"brokers": broker.Address, "topic": topic, "key": key, "bounded": true}
		},
		remove: func(table string) {
			must(admin.DeleteTopic(t.Context(), prefix+"."+table))
			for must(admin.ListTopics(t.Context())).Has(prefix + "." + table) {
				time.Sleep(10 * time.Millisecond)
			}
		},
	}
}

func inTopics(t *testing.T) destination {
	var topics sync.Map
	var created uint64
	nc := natstest.Connect(t, natstest.Server(t, &server.Options{JetStream: true, StoreDir: t.TempDir()}))
	find := func(_ context.Context, _, name string) (jetstream.Topic, error) {
		if topic, ok := topics.Load(name); ok {
			return topic.(jetstream.Topic), nil
		}
		return jetstream.Topic{}, connector.ErrPermanent
	}
	ensure := func(ctx context.Context, _, name string, partitions int) (jetstream.Topic, error) {
		if topic, err := find(ctx, "", name); err == nil || name == "shop-forbidden" {
			return topic, err
		}
		created++
		topic := jetstream.Topic{Name: name, Partitions: partitions, Incarnation: created, MaxAge: time.Duration(created%2) * time.Hour}.Normalize()
		topics.Store(name, topic)
		return topic, jetstream.Create(ctx, nc, topic)
	}
	return destination{
		kind: "topic", env: connectors.Environment{NATS: nc, Topic: find, EnsureTopic: ensure}, sink: options{"schema_name": "shop", "partitions": 2},
		source: func(table, key string) options { return options{"topic": "shop-" + table, "key": key, "bounded": true} },
		remove: func(table string) {
			topic, _ := topics.LoadAndDelete("shop-" + table)
			check(jetstream.Delete(t.Context(), nc, topic.(jetstream.Topic)))
		},
	}
}
