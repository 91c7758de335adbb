package boundaries

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/platform/connectors/elastic/elastictest"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// store is a new table, index or key range whose connector converts the values itself, with a client of its own.
type store struct {
	endpoint
	// create defines the columns, fill inserts the rows, and rows returns the contents.
	create, fill func()
	rows         func() []model.Row
	run          func(statement string, args ...any) [][]*string // of a database
}

type newStore func(t *testing.T, g sample.Generator, tb *table) store

func scan(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		s := open(t, g, tb)
		s.create()
		s.fill()
		return s.read(t, tb.schema(), untilEnd)
	}
}

// capture returns the transfer in which rows are inserted while a CDC source runs.
func capture(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		s := open(t, g, tb)
		s.create()
		st, err := s.cdc().open(t, tb.schema())
		noError(t, err)
		noError(t, st.read(t, 0).err)
		s.fill()
		return st.read(t, len(tb.rows))
	}
}

func lookUp(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		s := open(t, g, tb)
		s.create()
		s.fill()
		out, _ := s.lookUp(t, tb.schema(), 0, tb.rows)
		return out
	}
}

// insert returns the transfer in which a sink writes to a table that it creates, or to one with narrower columns.
func insert(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		s := open(t, g, tb)
		if tb.narrowed {
			s.create()
		}
		out := s.append(t, tb.schema(), tb.rows)
		if out.err == nil {
			out.rows = s.rows()
		}
		return out
	}
}

// upsert returns the transfer in which the values are the keys of a sink and of a lookup. It also deletes them.
func upsert(open newStore) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		e := open(t, g, tb).with(options{"key": "c1"})
		out := e.write(t, tb.schema(), batch.Insert, tb.rows)
		if out.err != nil {
			return out
		}
		found, of := e.lookUp(t, tb.schema(), 1, tb.rows)
		for i, row := range found.rows {
			if row[0] != int64(of[i]) {
				t.Errorf("%s: the %s key %s finds the row %s", tb.name, tb.sent[1], model.Text(tb.rows[of[i]][1]), model.Text(row))
			}
		}
		noError(t, e.write(t, tb.schema(), batch.Delete, tb.rows).err)
		if left, _ := e.lookUp(t, tb.schema(), 1, tb.rows); len(left.rows) > 0 {
			t.Errorf("%s: the %s row %s was not deleted", tb.name, tb.sent[1], model.Text(left.rows[0]))
		}
		return outcome{rows: found.rows, rejected: out.rejected, err: found.err}
	}
}

// bareText is the inverse of parseBare.
func bareText(t model.Type, v model.Value) string {
	switch {
	case t.Is(model.Bytes):
		return string(bytesOf(v))
	case sample.IsNested(t):
		return jsonWriter{plain: true}.value(t, v)
	}
	return sample.Text(t, v)
}

// redisStore returns a store whose rows are added by a command.
func redisStore(t *testing.T, tb *table, o options, add func(p redis.Pipeliner, id model.Value, fields []string)) (store, *redis.Client) {
	address := redistest.Shared(t).Address()
	client := redis.NewClient(&redis.Options{Addr: address, Password: redistest.Password, ReadTimeout: timeout})
	t.Cleanup(func() { client.Close() })
	return store{
		endpoint: endpoint{kind: "redis", options: o}.with(options{"url": "redis://" + address, "password": redistest.Password}),
		create:   func() {},
		fill: func() {
			p := client.Pipeline()
			for _, row := range tb.rows {
				var fields []string
				for i, v := range row {
					if v != nil {
						fields = append(fields, columnName(i), bareText(tb.outside[i], v))
					}
				}
				add(p, row[0], fields)
			}
			must(p.Exec(t.Context()))
		},
	}, client
}

func redisStream(t *testing.T, _ sample.Generator, tb *table) store {
	name := uniqueName()
	s, client := redisStore(t, tb, options{"stream": name, "bounded": "true"}, func(p redis.Pipeliner, _ model.Value, fields []string) {
		p.XAdd(t.Context(), &redis.XAddArgs{Stream: name, Values: fields})
	})
	s.rows = func() []model.Row {
		return mapSlice(must(client.XRange(t.Context(), name, "-", "+").Result()), func(_ int, m redis.XMessage) model.Row {
			return mapSlice(tb.outside, func(i int, t model.Type) model.Value {
				if text, ok := m.Values[columnName(i)].(string); ok {
					return parseBare(t, text)
				}
				return nil
			})
		})
	}
	return s
}

func redisHashes(t *testing.T, _ sample.Generator, tb *table) store {
	prefix := uniqueName() + ":"
	s, _ := redisStore(t, tb, options{"hash_prefix": prefix}, func(p redis.Pipeliner, id model.Value, fields []string) {
		p.HSet(t.Context(), fmt.Sprint(prefix, id), fields)
	})
	return s
}

func elasticIndex(t *testing.T, g sample.Generator, tb *table) store {
	server, index := elastictest.Shared(t), uniqueName()
	server.Ask(t, http.MethodPut, "/"+index, `{"settings": {"number_of_replicas": 0}, "mappings": {"dynamic": false, "properties": {"c0": {"type": "long"}}}}`)
	documents := jsonCodec(g, tb, false)
	return store{
		endpoint: endpoint{kind: "elasticsearch", options: options{"url": server.URL(), "index": index, "key": "c0"}},
		create:   func() {},
		fill: func() {
			var bulk strings.Builder
			for _, row := range tb.rows {
				fmt.Fprintf(&bulk, "{\"index\":{\"_id\":\"%d\"}}\n%s\n", row[0], jsonWriter{plain: true}.object("c", tb.outside, row))
			}
			var response struct{ Errors bool }
			if answer := server.Ask(t, http.MethodPost, "/"+index+"/_bulk?refresh=true", bulk.String()); json.Unmarshal([]byte(answer), &response) != nil || response.Errors {
				t.Fatalf("%.500s", answer[max(strings.Index(answer, `"error":`), 0):])
			}
		},
		rows: func() []model.Row {
			return documents.decodeAll(t, mapSlice(server.Documents(t, index, "c0"), func(_ int, document string) []byte {
				_, source, _ := strings.Cut(document, " ")
				return []byte(source)
			}))
		},
	}
}
