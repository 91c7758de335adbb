package tables_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/server"
)

func TestTopicsWithDotsKeepTheirOwnRecords(t *testing.T) {
	options := server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", NATSListen: "127.0.0.1:0", LogBytes: 1 << 30}
	s, err := server.Start(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.Close() }()
	u := &user{t, s.URL()}
	nc, err := nats.Connect(s.NATSURL())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	// The names are prefixes of each other, and contain the tokens of internal subjects.
	topics := map[string]string{"shop": "--streams=1", "shop.0": "--streams=2", "shop.0.k": "--compact", "shop_0": "--layout=records"}
	for name, flag := range topics {
		u.expect(u.weir("topic", "create", name, "--partitions=2", flag), "created topic "+name)
	}
	for name := range topics {
		if _, err := nc.Request(name+".0", []byte(`{"origin":"`+name+`"}`), time.Minute); err != nil {
			t.Fatal(name, err)
		}
	}
	u.weir("topic", "create", "shop.copy")
	const sink = "CREATE TABLE `shop.copy` (origin STRING) WITH ('connector' = 'topic', 'topic' = 'shop.copy', 'format' = 'json');"
	u.expect(u.apply("copy.sql", sink+"INSERT INTO `shop.copy` SELECT origin FROM `shop.0`"), "applied pipeline")
	u.awaitCSV("SELECT * FROM `shop.copy`", "origin\nshop.0")
	u.expect(u.apply("copy.sql", sink+"INSERT INTO `shop.copy` SELECT UPPER(origin) FROM `shop.0`", "--backfill"), "is backfilling")
	u.awaitCSV("SELECT * FROM `shop.copy`", "origin\nSHOP.0")
	u.wants("CREATE TEMPORARY TABLE `shop~0` (n INT) WITH ('connector' = 'datagen', 'number-of-rows' = '1'); SELECT * FROM `shop~0`, `shop.0`", "would both be read")
	u.weir("topic", "create", "copy")
	u.wants("SELECT * FROM shop.copy", "topic shop.copy must be quoted")
	u.expect(u.apply("v.sql", "CREATE MATERIALIZED VIEW v AS SELECT * FROM shop.copy"), "topic shop.copy must be quoted")
	u.wants("CREATE TABLE shop.copy (origin STRING) WITH ('connector' = 'topic', 'topic' = 'shop.copy'); SELECT * FROM shop.copy", "SHOP.0")
	backup := filepath.Join(t.TempDir(), "backup")
	u.expect(u.weir("backup", "create", backup), "wrote backup")

	s.Close()
	u, s = start(t, options.DataDir)
	u.expect(u.weir("topic", "delete", "shop"), "deleted topic")
	delete(topics, "shop")
	for name := range topics {
		u.wants("CREATE TABLE `"+name+"` (origin STRING) WITH ('connector' = 'topic', 'topic' = '"+name+"'); SELECT COUNT(*), MAX(origin) FROM `"+name+"`", "\n1 "+name+"\n")
	}
	s.Close()
	u, s = start(t, t.TempDir())
	u.expect(u.weir("backup", "restore", backup), "restored the backup")
	u.wants("SHOW TABLES", "shop.0\n", "shop.0.k\n")
}
