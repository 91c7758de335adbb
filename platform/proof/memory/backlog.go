package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"
)

const backlogRowBytes = 2000

// runBacklog fills a topic, and then copies it to each sink with default settings in a server with a memory limit.
func runBacklog(ctx context.Context, c config) error {
	server, err := start(ctx, c, true, "server", "--data-dir", filepath.Join(c.dir, "server"))
	if err != nil {
		return err
	}
	defer server.kill()
	for _, topic := range []string{"backlog", "copy"} {
		if err := server.cli(ctx, nil, "topic", "create", topic, "-q"); err != nil {
			return err
		}
	}
	table := func(name, options string) string {
		return fmt.Sprintf("CREATE TABLE %s (id BIGINT, body STRING) WITH (%s);\n", name, options)
	}
	const backlog = "'connector' = 'topic', 'topic' = 'backlog'"
	rows := c.stateMiB << 20 / backlogRowBytes
	err = server.apply(ctx, "fill", sequence("ids", 1, rows, 0)+table("backlog", backlog)+"INSERT INTO backlog SELECT n, "+padded("n", backlogRowBytes)+" FROM ids;")
	if err == nil {
		_, err = server.awaitFinished(ctx, "fill", server)
	}
	if err != nil {
		return fmt.Errorf("fill the topic: %w", err)
	}
	const bounded = ", 'bounded' = 'true'"
	for _, sink := range []struct{ name, address, options, readOptions string }{
		{"topic", "copy", "'connector' = 'topic', 'topic' = '%s'", bounded},
		{"kafka", c.kafka, "'connector' = 'kafka', 'brokers' = '%s', 'topic' = 'backlog', 'format' = 'json'", bounded},
		{"database", c.database, "'connector' = 'jdbc', 'url' = '%s', 'table' = 'backlog'", ""},
	} {
		if sink.address == "" || !c.only.MatchString(sink.name) {
			fmt.Printf("%-9s skipped\n", sink.name)
			continue
		}
		options := fmt.Sprintf(sink.options, sink.address)
		server.peakMiB.Store(0)
		started, cpu := time.Now(), server.cpuSeconds()
		err := server.apply(ctx, sink.name, streaming+table("backlog", backlog+bounded)+table("o", options)+"INSERT INTO o SELECT * FROM backlog;")
		var last status
		if err == nil {
			last, err = server.awaitFinished(ctx, sink.name, server)
		}
		fmt.Printf("%-9s %d MiB in %.0f s and %.0f CPU seconds; %d restarts; peak resident memory %d MiB\n",
			sink.name, c.stateMiB, time.Since(started).Seconds(), server.cpuSeconds()-cpu, last.Pipeline.Restarts, server.peakMiB.Load())
		if err == nil {
			err = server.expect(ctx, table("o", options+sink.readOptions), "SELECT COUNT(*) AS a, SUM(id + CHAR_LENGTH(body)) AS b FROM o",
				fmt.Sprint(rows, "/", rows*(rows+1)/2+rows*backlogRowBytes))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", sink.name, err)
		}
	}
	return nil
}
