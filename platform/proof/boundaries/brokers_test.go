package boundaries

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	kinesistypes "github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/eclipse/paho.golang/paho"
	"github.com/nats-io/nats.go"
	"github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/kinesis/kinesistest"
	"github.com/weirstream/weir/platform/connectors/mqtt/mqtttest"
	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// maxRecords is more than the rows of any table.
const maxRecords = 10_000

// collect calls next until it has returned n records.
func collect(t *testing.T, n int, next func(context.Context) [][]byte) (records [][]byte) {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	for len(records) < n && ctx.Err() == nil {
		records = append(records, next(ctx)...)
	}
	return records
}

func startNATS(t *testing.T) (*embednats.Server, *nats.Conn) {
	server := must(embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"}))
	t.Cleanup(server.Close)
	conn := must(server.Connect("test"))
	t.Cleanup(conn.Close)
	return server, conn
}

// natsTransport publishes to a subject, and reads the subjects that match a filter.
func natsTransport(t *testing.T, e endpoint, conn *nats.Conn, subject, filter string) transport {
	js := must(conn.JetStream())
	return transport{
		endpoint: e,
		put: func(records [][]byte) {
			for _, record := range records {
				must(js.Publish(subject, record, nats.AckWait(timeout)))
			}
		},
		get: func(n int) [][]byte {
			subscription := must(js.SubscribeSync(filter, nats.OrderedConsumer()))
			return collect(t, n, func(ctx context.Context) [][]byte { return [][]byte{must(subscription.NextMsgWithContext(ctx)).Data} })
		},
	}
}

func natsStream(t *testing.T) transport {
	server, conn := startNATS(t)
	must(must(conn.JetStream()).AddStream(&nats.StreamConfig{Name: "ROWS", Subjects: []string{"rows"}, Storage: nats.MemoryStorage}))
	return natsTransport(t, endpoint{kind: "nats", options: options{"url": server.URL(), "stream": "ROWS", "subject": "rows"}}, conn, "rows", "rows")
}

func weirTopic(t *testing.T) transport { return topicWithLayout(t, jetstream.Records) }

func framedTopic(t *testing.T) transport {
	framed := topicWithLayout(t, jetstream.Frames)
	framed.batches = true
	return framed
}

func topicWithLayout(t *testing.T, layout jetstream.Layout) transport {
	_, conn := startNATS(t)
	topic := jetstream.Topic{Name: "rows", Partitions: 1, Layout: layout}.Normalize()
	noError(t, jetstream.Create(t.Context(), conn, topic))
	e := endpoint{kind: "topic", options: options{"topic": topic.Name}}
	e.env.NATS, e.env.Topic = conn, func(context.Context, string, string) (jetstream.Topic, error) { return topic, nil }
	return natsTransport(t, e, conn, topic.PublicSubject("key"), topic.PartitionFilter(0))
}

// throughFrames writes and reads a topic in Weir's columnar format, which has no other implementation.
func throughFrames(t *testing.T, _ sample.Generator, tb *table) outcome {
	e := topicWithLayout(t, jetstream.Frames)
	if out := e.append(t, tb.schema(), tb.rows); out.err != nil || len(out.rejected) > 0 {
		return out
	}
	return e.read(t, tb.schema(), len(tb.rows))
}

func kafkaTopic(t *testing.T) transport {
	broker := kafkatest.Shared(t)
	topic := broker.Topic(t, 1)
	return transport{
		endpoint: endpoint{kind: "kafka", options: options{"brokers": broker.Address, "topic": topic, "delivery": "at-least-once"}},
		put: func(records [][]byte) {
			noError(t, broker.Client(t).ProduceSync(t.Context(), mapSlice(records, func(_ int, r []byte) *kgo.Record { return &kgo.Record{Topic: topic, Value: r} })...).FirstErr())
		},
		get: func(n int) [][]byte {
			client := broker.Client(t, kgo.ConsumeTopics(topic))
			return collect(t, n, func(ctx context.Context) [][]byte {
				return mapSlice(client.PollFetches(ctx).Records(), func(_ int, r *kgo.Record) []byte { return r.Value })
			})
		},
	}
}

// receive returns a function for collect that reads a channel.
func receive[T any](messages <-chan T, payload func(T) []byte) func(context.Context) [][]byte {
	return func(ctx context.Context) [][]byte {
		select {
		case m := <-messages:
			return [][]byte{payload(m)}
		case <-ctx.Done():
			return nil
		}
	}
}

func mqttTopic(t *testing.T) transport {
	address, topic, received := mqtttest.Shared(t).Address(), uniqueName(), make(chan *paho.Publish, maxRecords)
	client := paho.NewClient(paho.ClientConfig{Conn: must(net.Dial("tcp", address)), OnPublishReceived: []func(paho.PublishReceived) (bool, error){
		func(p paho.PublishReceived) (bool, error) { received <- p.Packet; return true, nil },
	}})
	must(client.Connect(t.Context(), &paho.Connect{ClientID: uniqueName(), Username: mqtttest.User, UsernameFlag: true, Password: []byte(mqtttest.Password), PasswordFlag: true}))
	t.Cleanup(func() { client.Disconnect(&paho.Disconnect{}) })
	must(client.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: topic, NoLocal: true}}}))
	return transport{
		endpoint:   endpoint{kind: "mqtt", options: options{"url": "mqtt://" + address, "topic": topic, "username": mqtttest.User, "password": mqtttest.Password}},
		subscribes: true,
		put: func(records [][]byte) {
			for _, record := range records {
				must(client.Publish(t.Context(), &paho.Publish{Topic: topic, Payload: record}))
			}
		},
		get: func(n int) [][]byte {
			return collect(t, n, receive(received, func(p *paho.Publish) []byte { return p.Payload }))
		},
	}
}

func rabbitQueue(t *testing.T) transport {
	server, queue := rabbitmqtest.Shared(t), uniqueName()
	server.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare(queue, true, false, false, false, nil)
		return err
	})
	return transport{
		endpoint: endpoint{kind: "rabbitmq", options: options{
			"url": server.URL(), "queue": queue, "username": "guest", "password": "guest", "prefetch": fmt.Sprint(maxRecords),
		}},
		put: func(records [][]byte) {
			server.Do(t, func(c *amqp091.Channel) error {
				noError(t, c.Tx())
				for _, record := range records {
					noError(t, c.Publish("", queue, false, false, amqp091.Publishing{Body: record}))
				}
				return c.TxCommit()
			})
		},
		get: func(n int) (records [][]byte) {
			server.Do(t, func(c *amqp091.Channel) error {
				records = collect(t, n, receive(must(c.Consume(queue, "", true, false, false, false, nil)), func(d amqp091.Delivery) []byte { return d.Body }))
				return nil
			})
			return records
		},
	}
}

func kinesisStream(t *testing.T) transport {
	const region, key, recordsPerRequest = "us-east-1", "test", 500
	url, name := "http://"+kinesistest.Shared.Shared(t).Address(), uniqueName()
	client := kinesis.New(kinesis.Options{BaseEndpoint: &url, Region: region, Credentials: credentials.NewStaticCredentialsProvider(key, key, "")})
	must(client.CreateStream(t.Context(), &kinesis.CreateStreamInput{StreamName: &name, ShardCount: aws.Int32(1)}))
	noError(t, kinesis.NewStreamExistsWaiter(client, func(o *kinesis.StreamExistsWaiterOptions) {
		o.MinDelay, o.MaxDelay = 10*time.Millisecond, 100*time.Millisecond
	}).Wait(t.Context(), &kinesis.DescribeStreamInput{StreamName: &name}, timeout))
	return transport{
		endpoint: endpoint{kind: "kinesis", options: options{"endpoint": url, "stream": name, "region": region, "access_key": key, "secret_key": key, "start": "earliest"}},
		put: func(records [][]byte) {
			for chunk := range slices.Chunk(records, recordsPerRequest) {
				must(client.PutRecords(t.Context(), &kinesis.PutRecordsInput{StreamName: &name, Records: mapSlice(chunk, func(_ int, r []byte) kinesistypes.PutRecordsRequestEntry {
					return kinesistypes.PutRecordsRequestEntry{Data: r, PartitionKey: &name}
				})}))
			}
		},
		get: func(n int) [][]byte {
			iterator := must(client.GetShardIterator(t.Context(), &kinesis.GetShardIteratorInput{StreamName: &name, ShardId: aws.String("shardId-000000000000"), ShardIteratorType: "TRIM_HORIZON"})).ShardIterator
			return collect(t, n, func(ctx context.Context) [][]byte {
				page := must(client.GetRecords(ctx, &kinesis.GetRecordsInput{ShardIterator: iterator}))
				iterator = page.NextShardIterator
				return mapSlice(page.Records, func(_ int, r kinesistypes.Record) []byte { return r.Data })
			})
		},
	}
}
