package boundaries

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
)

// natsBucket returns a transport that only receives, and its bucket.
func natsBucket(t *testing.T) (transport, nats.KeyValue) {
	server, conn := startNATS(t)
	kv := must(must(conn.JetStream(nats.MaxWait(timeout))).CreateKeyValue(&nats.KeyValueConfig{Bucket: "rows", Storage: nats.MemoryStorage}))
	return natsTransport(t, endpoint{kind: "nats-kv", options: options{"url": server.URL(), "bucket": "rows", "key": "c0", "bounded": "true"}}, conn, "", "$KV.rows.>"), kv
}

func natsBucketValues(t *testing.T) transport {
	tr, _ := natsBucket(t)
	return tr
}

func natsBucketStore(t *testing.T, g sample.Generator, tb *table) store {
	tr, kv := natsBucket(t)
	c := avroCodec("avro")(g, tb, false)
	return store{endpoint: tr.using(c), create: func() {}, fill: func() {
		for i, value := range c.encodeAll(tb) {
			must(kv.Put(fmt.Sprint(tb.rows[i][0]), value))
		}
	}}
}
