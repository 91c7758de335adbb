package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const shopTables = `
CREATE TABLE orders (id BIGINT, customer STRING, amount BIGINT, discount BIGINT, at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at - INTERVAL '0.001' SECOND)
  WITH ('connector' = 'topic', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE payments (order_id BIGINT, at TIMESTAMP_LTZ(3), WATERMARK FOR at AS at - INTERVAL '0.001' SECOND)
  WITH ('connector' = 'topic', 'topic' = 'payments', 'format' = 'json');
`

// shopPipelines are the pipelines of the SQL chaos test. shopModel.views computes their results.
var shopPipelines = []struct{ name, backend, sql string }{
	{"windows", "memory", `
CREATE MATERIALIZED VIEW tumbled AS
  SELECT customer, window_start, COUNT(*) AS n, SUM(amount - COALESCE(discount, 0)) AS net, SUM(CASE WHEN amount >= 50 THEN 1 ELSE 0 END) AS large
  FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(at), INTERVAL '1' SECOND)) GROUP BY customer, window_start, window_end;
CREATE MATERIALIZED VIEW hopped AS
  SELECT window_start, COUNT(DISTINCT customer) AS customers
  FROM TABLE(HOP(TABLE orders, DESCRIPTOR(at), INTERVAL '1' SECOND, INTERVAL '2' SECOND)) GROUP BY window_start, window_end;`},
	{"joins", "disk", `
CREATE MATERIALIZED VIEW settled AS
  SELECT o.customer, SUM(CASE WHEN p.order_id IS NULL THEN 0 ELSE 1 END) AS paid, SUM(CASE WHEN p.order_id IS NULL THEN 1 ELSE 0 END) AS unpaid
  FROM orders o LEFT JOIN payments p ON o.id = p.order_id AND p.at BETWEEN o.at AND o.at + INTERVAL '1' SECOND GROUP BY o.customer;`},
	{"retractions", "disk", `
CREATE MATERIALIZED VIEW histogram AS
  SELECT n, COUNT(*) AS customers FROM (SELECT customer, COUNT(*) AS n FROM orders GROUP BY customer) GROUP BY n;
CREATE MATERIALIZED VIEW owed AS
  SELECT o.customer, SUM(o.amount - COALESCE(o.discount, 0)) AS net
  FROM orders o LEFT JOIN payments p ON o.id = p.order_id WHERE p.order_id IS NULL GROUP BY o.customer;`},
}

// shopEpoch is the event time at which the input starts. All model times are milliseconds after it.
var shopEpoch = time.Date(2025, 3, 1, 0, 0, 0, 0, time.UTC)

type shopOrder struct {
	id, amount, at int64
	discount       *int64
	customer       string
	paid           bool
}

func (o *shopOrder) net() int64 {
	if o.discount == nil {
		return o.amount
	}
	return o.amount - *o.discount
}

// shopModel generates input in event-time order and computes the expected results.
type shopModel struct {
	rng    *rand.Rand
	now    int64
	orders []shopOrder
}

const (
	ordersPerBurst = 300
	shopCustomers  = 40
	// shopKeys is the number of record keys. It is less than the number of partitions, so some stay empty.
	shopKeys = 5
)

func (m *shopModel) record(at int64, fields map[string]any) *weirv1.Record {
	fields["at"] = shopEpoch.Add(time.Duration(at) * time.Millisecond)
	value, _ := json.Marshal(fields) // plain data
	return &weirv1.Record{Key: fmt.Append(nil, m.rng.IntN(shopKeys)), Value: value}
}

func (m *shopModel) order(o shopOrder) *weirv1.Record {
	o.id, o.at = int64(len(m.orders)), m.now
	m.orders = append(m.orders, o)
	return m.record(o.at, map[string]any{"id": o.id, "customer": o.customer, "amount": o.amount, "discount": o.discount})
}

// burst returns the next orders and their payments.
func (m *shopModel) burst() (orders, payments []*weirv1.Record) {
	for range ordersPerBurst {
		m.now += 1 + m.rng.Int64N(30)
		o := shopOrder{customer: fmt.Sprint("c", m.rng.IntN(shopCustomers)), amount: 10 + m.rng.Int64N(90), paid: m.rng.IntN(4) > 0}
		if discount := m.rng.Int64N(20); discount < 10 {
			o.discount = &discount
		}
		if o.paid {
			payments = append(payments, m.record(m.now+200, map[string]any{"order_id": len(m.orders)}))
		}
		orders = append(orders, m.order(o))
	}
	return orders, payments
}

// last returns one order and one unrelated payment, far enough ahead to complete all earlier results.
func (m *shopModel) last() (orders, payments []*weirv1.Record) {
	m.now += time.Hour.Milliseconds()
	return []*weirv1.Record{m.order(shopOrder{customer: "last", amount: 1})}, []*weirv1.Record{m.record(m.now, map[string]any{"order_id": -1})}
}

// views returns the expected rows by query, sorted. The input must have ended with last.
func (m *shopModel) views() map[string][]string {
	type pane struct {
		customer string
		second   int64
	}
	tumbled, hopped := map[pane][3]int64{}, map[int64]map[string]bool{}
	settled, counts, owed := map[string][2]int64{}, map[string]int64{}, map[string]int64{}
	for i := range m.orders {
		o := &m.orders[i]
		counts[o.customer]++
		if !o.paid {
			owed[o.customer] += o.net()
		}
		if i == len(m.orders)-1 {
			break // the watermark has not passed the last order
		}
		p := pane{o.customer, o.at / 1000}
		tumbled[p] = [3]int64{tumbled[p][0] + 1, tumbled[p][1] + o.net(), tumbled[p][2] + min(o.amount/50, 1)}
		for _, start := range []int64{p.second - 1, p.second} {
			if hopped[start] == nil {
				hopped[start] = map[string]bool{}
			}
			hopped[start][o.customer] = true
		}
		s := settled[o.customer]
		if o.paid {
			s[0]++
		} else {
			s[1]++
		}
		settled[o.customer] = s
	}
	out := map[string][]string{}
	add := func(query, format string, args ...any) { out[query] = append(out[query], fmt.Sprintf(format, args...)) }
	const second = "TIMESTAMPDIFF(SECOND, TIMESTAMP '2025-03-01 00:00:00', window_start)"
	for p, v := range tumbled {
		add("SELECT customer, "+second+", n, net, large FROM tumbled", "[%q,%d,%d,%d,%d]", p.customer, p.second, v[0], v[1], v[2])
	}
	for start, customers := range hopped {
		add("SELECT "+second+", customers FROM hopped", "[%d,%d]", start, len(customers))
	}
	for customer, s := range settled {
		add("SELECT * FROM settled", "[%q,%d,%d]", customer, s[0], s[1])
	}
	histogram := map[int64]int{}
	for _, n := range counts {
		histogram[n]++
	}
	for n, customers := range histogram {
		add("SELECT * FROM histogram", "[%d,%d]", n, customers)
	}
	for customer, net := range owed {
		add("SELECT * FROM owed", "[%q,%d]", customer, net)
	}
	for _, rows := range out {
		slices.Sort(rows)
	}
	return out
}
