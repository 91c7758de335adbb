package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
)

const (
	initialOrders = 1000
	ordersPerTick = 10
	orderInterval = 250 * time.Millisecond
	viewPolling   = 100 * time.Millisecond
)

const (
	revenueScript = `SET 'pipeline.name' = 'revenue';

CREATE TABLE orders (city STRING, amount BIGINT)
WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');

CREATE MATERIALIZED VIEW revenue AS
SELECT city, COUNT(*) AS orders, SUM(amount) AS total FROM orders GROUP BY city;
`
	revenueQuery = "SELECT * FROM revenue ORDER BY total DESC"
)

var cities = []string{"Austin", "Berlin", "Lisbon", "Oslo", "Tokyo"}

// orders deploys the SQL pipeline and prints its first results. It then keeps publishing orders
// until the stage is closed, so that the console shows live data.
func (s *stage) orders(ctx context.Context) error {
	fmt.Fprintf(s.out, "\nA SQL pipeline maintains the revenue per city:\n\n%s\n", indent(revenueScript))
	if _, err := s.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "orders", Partitions: partitions})); err != nil {
		return err
	}
	if err := s.publishOrders(ctx, initialOrders); err != nil {
		return err
	}
	if _, err := s.pipelines.ApplyPipeline(ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: revenueScript})); err != nil {
		return err
	}
	table, err := s.awaitRevenue(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "After %d orders, %s returns:\n\n%s\n", initialOrders, revenueQuery, indent(table))
	ctx, s.stopOrders = context.WithCancel(ctx)
	s.background.Go(func() {
		for backoff.Sleep(ctx, orderInterval) {
			if err := s.publishOrders(ctx, ordersPerTick); err != nil && ctx.Err() == nil {
				fmt.Fprintln(s.log, "stopped generating orders:", err)
				return
			}
		}
	})
	return nil
}

func (s *stage) publishOrders(ctx context.Context, n int) error {
	records := make([]*weirv1.Record, n)
	for i := range records {
		city := cities[rand.IntN(len(cities))]
		records[i] = &weirv1.Record{Key: []byte(city), Value: fmt.Appendf(nil, `{"city":%q,"amount":%d}`, city, 1+rand.IntN(200))}
	}
	_, err := s.topics.Publish(ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "orders", Records: records}))
	return err
}

// awaitRevenue returns the view as a text table once it includes all initial orders.
func (s *stage) awaitRevenue(ctx context.Context) (string, error) {
	for retry := (backoff.Policy{Initial: viewPolling, Max: viewPolling, Timeout: giveUpLate}).Start(); ; {
		table, orders, err := s.queryRevenue(ctx)
		if err == nil && orders == initialOrders {
			return table, nil
		}
		if err == nil {
			err = fmt.Errorf("the view includes only %d of the %d orders", orders, initialOrders)
		}
		if !retry.Wait(ctx) {
			return "", fmt.Errorf("cannot query the revenue view: %w", err)
		}
	}
}

func (s *stage) queryRevenue(ctx context.Context) (table string, orders int, err error) {
	stream, err := s.queries.Run(ctx, connect.NewRequest(&weirv1.RunQueryRequest{Sql: revenueQuery}))
	if err != nil {
		return "", 0, err
	}
	defer func() { _ = stream.Close() }()
	const line = "%-8v %7v %7v\n"
	text := fmt.Appendf(nil, line, "city", "orders", "total")
	for stream.Receive() {
		for _, row := range stream.Msg().GetRows() {
			var city string
			var count, total int
			if err := json.Unmarshal([]byte(row), &[]any{&city, &count, &total}); err != nil {
				return "", 0, err
			}
			orders += count
			text = fmt.Appendf(text, line, city, count, total)
		}
	}
	return string(text), orders, stream.Err()
}

func indent(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if line != "\n" {
			b.WriteString("    ")
		}
		b.WriteString(line)
	}
	return b.String()
}
