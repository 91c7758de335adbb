package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestJSONColumnsAreInferredFromAllPartitions(t *testing.T) {
	name := topic(t, 4)
	with := map[string]string{"brokers": cluster(t).Brokers[0], "topic": name, "format": "json", "start": "latest"}
	if _, err := inferred(t, with); !strings.Contains(fmt.Sprint(err), "no records yet") {
		t.Errorf("an empty topic: got %v", err)
	}
	if err := tool(t, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(),
		&kgo.Record{Topic: name, Partition: 1, Value: []byte(`{"id":1,"price":2,"at":"2024-01-01T10:00:00Z"}`)},
		&kgo.Record{Topic: name, Partition: 1, Key: []byte("a tombstone")},
		&kgo.Record{Topic: name, Partition: 2, Value: []byte(`not JSON`)},
		&kgo.Record{Topic: name, Partition: 3, Value: []byte(`{"tags":["a"],"price":2.5,"id":null}`)},
	).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, topics := range []string{name, name + ";" + topic(t, 1)} {
		with["topic"] = topics
		d, err := inferred(t, with)
		var got []string
		for _, c := range d.Sampled {
			got = append(got, c.Name+" "+c.Type.String())
		}
		if want := "id BIGINT, price DOUBLE, at TIMESTAMP_LTZ(3), tags STRING"; err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%s: got %v and error %v, want %s", topics, got, err, want)
		}
	}
}
