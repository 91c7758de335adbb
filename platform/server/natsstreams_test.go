package server

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// natsHub has streams and buckets that Weir reaches only through a leaf node.
type natsHub struct {
	*editing
	js      jetstream.JetStream
	devices jetstream.KeyValue
	tables  string
}

func startNATSHub(t *testing.T) *natsHub {
	hub, leaf := natstest.HubAndLeaf(t)
	js, err := jetstream.New(natstest.Connect(t, hub))
	h := &natsHub{editing: startEditing(t), js: js}
	h.check(nil, err)
	for _, name := range []string{"sensors", "alerts"} {
		h.check(js.CreateStream(h.ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name + ".>"}}))
	}
	for _, name := range []string{"totals", "devices"} {
		h.devices, err = js.CreateKeyValue(h.ctx, jetstream.KeyValueConfig{Bucket: name})
		h.check(nil, err)
	}
	h.tables = fmt.Sprintf(`
CREATE TABLE readings (id STRING METADATA FROM 'subject.2' VIRTUAL, v INT, seq BIGINT METADATA FROM 'sequence' VIRTUAL, now AS PROCTIME(),
  headers MAP<STRING, BYTES> METADATA VIRTUAL, stored TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' VIRTUAL)
  WITH ('connector' = 'nats', %[1]s, 'stream' = 'sensors', 'subject' = 'sensors.*.temp', 'splits' = '3', 'sleep' = 'true');
CREATE TABLE alerts (id STRING, v INT) WITH ('connector' = 'nats', %[1]s, 'stream' = 'alerts', 'subject' = 'alerts.all', 'delivery' = 'exactly-once');
CREATE TABLE totals (id STRING, total INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'nats-kv', %[1]s, 'bucket' = 'totals', 'format' = 'avro');
CREATE TABLE devices (id STRING, site STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'nats-kv', %[1]s, 'bucket' = 'devices');
`, "'url' = '"+leaf.ClientURL()+"', 'domain' = 'hub'")
	return h
}

func (h *natsHub) check(_ any, err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *natsHub) measure(id string, v int) {
	for _, kind := range []string{".temp", ".humidity"} {
		h.check(h.js.Publish(h.ctx, "sensors."+id+kind, fmt.Appendf(nil, `{"v":%d}`, v)))
	}
}

func (h *natsHub) untilQuery(sql string, want ...string) {
	h.t.Helper()
	h.until("SET 'execution.runtime-mode' = 'batch';"+h.tables+sql, want)
}

func (h *natsHub) untilAsleep() {
	h.t.Helper()
	h.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetAsleepSince() != nil })
}

const sleepSoon = "SET 'pipeline.sleep' = '1 s'; SET 'table.exec.source.idle-timeout' = '100 ms';"

func TestAnExistingStreamIsQueriedRescaledWokenAndBackfilled(t *testing.T) {
	t.Parallel()
	h := startNATSHub(t)
	stream, err := h.js.Stream(h.ctx, "sensors")
	h.check(nil, err)
	config := stream.CachedInfo().Config
	h.untilQuery("SELECT COUNT(*) FROM readings", "[0]")
	h.measure("a", 1)
	h.measure("b", 2)
	h.untilQuery("SELECT id, seq FROM readings", `["a",1]`, `["b",3]`)
	script := editingSettings + sleepSoon + h.tables + "INSERT INTO alerts SELECT id, v FROM readings; INSERT INTO totals SELECT id, SUM(v) FROM readings GROUP BY id;"
	h.applyInPlace(script)
	h.untilQuery("SELECT * FROM totals", `["a",1]`, `["b",2]`)
	h.rescale("", 2)
	h.measure("a", 4)
	h.untilQuery("SELECT * FROM totals", `["a",5]`, `["b",2]`)
	h.untilAsleep()
	h.measure("c", 8)
	h.untilQuery("SELECT * FROM totals", `["a",5]`, `["b",2]`, `["c",8]`)
	h.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "SUM(v) FROM readings", "SUM(10 * v) FROM readings WHERE v <> 2", 1), Backfill: true}, nil)
	h.measure("c", 16)
	h.untilQuery("SELECT * FROM totals", `["a",50]`, `["c",240]`)
	h.untilQuery("SELECT COUNT(*), SUM(v) FROM alerts", "[5,31]")
	if info, err := stream.Info(h.ctx); err != nil || info.State.Msgs != 10 || !reflect.DeepEqual(info.Config, config) {
		t.Errorf("the stream has changed: %+v, %v", info, err)
	}
}

func TestABucketIsAnUpsertTable(t *testing.T) {
	t.Parallel()
	h := startNATSHub(t)
	for _, id := range []string{"a", "b", "c", "d"} {
		h.check(h.devices.PutString(h.ctx, id, `{"site":"oslo"}`))
	}
	h.applyInPlace(editingSettings + sleepSoon + "SET 'parallelism.default' = '2';" + h.tables + `INSERT INTO totals SELECT site, CAST(COUNT(*) AS INT) FROM devices GROUP BY site;
INSERT INTO alerts SELECT d.site, r.v FROM readings AS r LEFT JOIN devices FOR SYSTEM_TIME AS OF r.now AS d ON r.id = d.id;`)
	h.untilQuery("SELECT * FROM totals", `["oslo",4]`)
	h.check(h.devices.PutString(h.ctx, "a", `{"site":"rome"}`))
	h.check(nil, h.devices.Delete(h.ctx, "b"))
	for v, id := range []string{"a", "b", "unknown", "invalid!"} {
		h.measure(id, v)
	}
	h.untilQuery("SELECT v, id FROM alerts", `[0,"rome"]`, "[1,null]", "[2,null]", "[3,null]")
	h.untilQuery("SELECT * FROM totals", `["oslo",2]`, `["rome",1]`)
	h.untilAsleep()
	stream, err := h.js.Stream(h.ctx, "KV_devices")
	h.check(nil, err)
	h.check(nil, stream.Purge(h.ctx, jetstream.WithPurgeSubject("$KV.devices.a"))) // as if it had expired
	h.untilQuery("SELECT * FROM totals", `["oslo",2]`)
}

func TestOtherSubjectsExpireWhileAPipelineSleeps(t *testing.T) {
	t.Parallel()
	h := startNATSHub(t)
	h.check(h.js.UpdateStream(h.ctx, jetstream.StreamConfig{Name: "sensors", Subjects: []string{"sensors.>"}, MaxMsgs: 20}))
	h.tables = strings.NewReplacer("total INT", "`value` STRING", "'avro'", "'raw'").Replace(h.tables)
	h.applyInPlace(editingSettings + sleepSoon + h.tables + "INSERT INTO totals SELECT id, CAST(seq AS STRING) FROM readings;")
	h.untilAsleep()
	for range 2 {
		since := h.describe("p").GetAsleepSince().AsTime()
		for range 10 {
			h.check(h.js.Publish(h.ctx, "sensors.other", nil))
		}
		h.untilStatus("p", func(p *weirv1.Pipeline) bool { return p.GetAsleepSince().AsTime().After(since) })
	}
	h.measure("a", 1)
	h.untilQuery("SELECT * FROM totals", `["a","21"]`)
}
