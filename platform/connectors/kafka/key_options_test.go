package kafka

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// oneSchemaRegistry stores the first schema that is registered, under the ID 7.
func oneSchemaRegistry(t *testing.T) (address string, subject func() string) {
	t.Helper()
	var mu sync.Mutex
	var stored struct {
		Schema  string `json:"schema"`
		Subject string `json:"subject"`
		ID      int    `json:"id"`
		Version int    `json:"version"`
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodPost && stored.ID == 0 {
			if err := json.NewDecoder(r.Body).Decode(&stored); err != nil {
				t.Error(err)
			}
			stored.Subject, stored.ID, stored.Version = strings.Split(r.URL.Path, "/")[2], 7, 1
		}
		_ = json.NewEncoder(w).Encode(stored)
	}))
	t.Cleanup(server.Close)
	return server.URL, func() string {
		mu.Lock()
		defer mu.Unlock()
		return stored.Subject
	}
}

func TestRowsAreDividedBetweenKeyAndValue(t *testing.T) {
	registry, subject := oneSchemaRegistry(t)
	rows := schema.MustParse("n:int32?,k_id:utf8,k_no:int32")
	const row = `{"n":1,"k_id":"a","k_no":3}`
	for _, c := range []struct {
		options             map[string]string
		key, value, deleted string
	}{
		{map[string]string{"key": "k_id", "key.format": "raw", "value.fields-include": exceptKey},
			"a", `{"n":1,"k_no":3}`, `{"n":null,"k_id":"a","k_no":0}`},
		{map[string]string{"key": "k_no;k_id", "key.format": "json", "key.fields-prefix": "k_", "value.fields-include": exceptKey},
			`{"no":3,"id":"a"}`, `{"n":1}`, `{"n":null,"k_id":"a","k_no":3}`},
		{map[string]string{"key": "k_id;k_no", "key.format": "csv"}, "a,3", row, `{"n":null,"k_id":"a","k_no":3}`},
		// Avro writes a string's length and an integer as zigzag varints.
		{map[string]string{"key": "k_id;k_no", "key.format": "avro"}, "\x02a\x06", row, `{"n":null,"k_id":"a","k_no":3}`},
		{map[string]string{"key": "k_id", "key.format": "avro", "key_schema": `"string"`}, "\x02a", row, `{"n":null,"k_id":"a","k_no":0}`},
		{map[string]string{"key": "k_id;k_no", "key.format": framedAvroKey, "key.avro-confluent.url": registry, "value.fields-include": exceptKey},
			"\x00\x00\x00\x00\x07\x02a\x06", `{"n":1}`, `{"n":null,"k_id":"a","k_no":3}`},
	} {
		c.options["brokers"], c.options["topic"] = "127.0.0.1:1", "orders"
		v, err := sinkSpec.Read(marshal(t, sinkSpec.Options(c.options)))
		if err != nil {
			t.Fatal(err)
		}
		layout, err := layoutOf(sinkSpec, v, rows)
		if err != nil {
			t.Fatal(err)
		}
		decoders, err := layout.decoders(connector.Env{Dial: new(net.Dialer).DialContext}, "json", format.Options{Key: layout.columns})
		if err != nil {
			t.Fatal(err)
		}
		keys, err := layout.keyEncoders(t.Context(), connector.Env{Dial: new(net.Dialer).DialContext}, rows)
		if err != nil {
			t.Fatal(err)
		}
		values, err := layout.valueEncoder("json", format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		decoded := batch.NewBuilder(rows)
		changes, _ := decoders().(format.Changes)
		for _, invalid := range []format.Record{{Key: []byte(c.key), Value: []byte("junk")}, {Key: []byte("\xff")}} {
			if kinds, err := changes.DecodeChanges(decoded, &invalid); err == nil || len(kinds) > 0 {
				t.Errorf("%v: the record %q has the kinds %v and error %v", c.options, invalid.Value, kinds, err)
			}
		}
		for _, value := range []string{c.value, ""} {
			kinds, err := changes.DecodeChanges(decoded, &format.Record{Key: []byte(c.key), Value: []byte(value)})
			if err != nil || batch.TakesBack(kinds[0]) != (value == "") {
				t.Fatalf("%v: kinds %v, error %v", c.options, kinds, err)
			}
			decoded.EndChange(batch.NoTime, kinds[0])
		}
		b := decoded.Finish("", 0)
		text := jsonformat.NewEncoder(rows)
		got, deleted := string(text.Append(nil, b.Columns, 0)), string(text.Append(nil, b.Columns, 1))
		if got != row || strings.Replace(deleted, `"k_no":null`, `"k_no":0`, 1) != c.deleted {
			t.Errorf("%v: decoded %s and the delete %s", c.options, got, deleted)
		}
		keyEncoder := keys()
		keyEncoder.Load(b.Columns)
		key, _ := keyEncoder.Append(nil, 0)
		if value := values.Append(nil, b.Columns, 0); string(key) != c.key || string(value) != c.value {
			t.Errorf("%v: encoded the key %q and the value %s", c.options, key, value)
		}
		b.Release()
	}
	if got := subject(); got != "orders-key" {
		t.Errorf("the key's schema has the subject %q", got)
	}
}

func TestARecordWithoutAKeyHasNullKeyColumns(t *testing.T) {
	v, err := sourceSpec.Read(marshal(t, map[string]any{"brokers": "127.0.0.1:1", "topic": "t", "key_columns": "k", "value_fields": exceptKey}))
	if err != nil {
		t.Fatal(err)
	}
	for columns, valid := range map[string]bool{"k:int64?,n:int32": true, "k:int64?": true, "k:int64,n:int32": false} {
		rows := schema.MustParse(columns)
		layout, err := layoutOf(sourceSpec, v, rows)
		if err != nil {
			t.Fatal(err)
		}
		decoders, err := layout.decoders(connector.Env{}, "json", format.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(rows)
		err = decoders().Decode(b, &format.Record{Value: []byte(`{"k":5,"n":1}`)})
		if (err == nil) != valid || valid && !b.Rows.Columns()[0].Null(0) {
			t.Errorf("%s: %v", columns, err)
		}
	}
}

func TestAMetadataColumnInTheKeyIsRejected(t *testing.T) {
	v, err := sourceSpec.Read(marshal(t, map[string]any{"brokers": "unused:9092", "topic": "a;b", "format": "debezium-json", "key": "id;t", "metadata.t": "topic"}))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := aboutSource(v, schema.MustParse("id:int32,t:utf8")); err == nil || !strings.Contains(err.Error(), "metadata column t cannot be part of the key") {
		t.Errorf("got %v", err)
	}
}
