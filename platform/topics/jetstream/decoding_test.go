package jetstream

import (
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/changejson"
)

func TestAForwardedRetractionRequiresARecordKey(t *testing.T) {
	columns, topic := schema.MustParse("n:int64"), Topic{Namespace: "default", Name: "t", Partitions: 2}.Normalize()
	decoder, err := changejson.NewDecoder("changelog-json", columns, format.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		op, key, producer string
		stops             bool
	}{{"-U", "", "r", true}, {"-D", "", "r", true}, {"+I", "", "r", false}, {"-D", "1", "r", false}, {"-D", "", "w", false}} {
		d := newDecoding(SourceConfig{Topic: topic, Schema: columns, NewDecoder: func() format.Decoder { return decoder }}, 0, false)
		d.requiresKeys = true
		m := &nats.Msg{Subject: strings.TrimSuffix(topic.PartitionFilter(0), ">") + c.producer, Data: []byte(`{"data":{"n":1},"op":"` + c.op + `"}`), Header: nats.Header{}}
		if c.key != "" {
			setKey(m.Header, []byte(c.key))
		}
		var f connector.Fetch
		d.record(m, delivery{}, &f)
		if d.finish(&f); (len(f.Rejected) == 1 && f.Rejected[0].Fatal) != c.stops || (f.Batch == nil) != c.stops {
			t.Errorf("%+v: rejected %v", c, f.Rejected)
		}
		if f.Batch != nil {
			f.Batch.Release()
		}
	}
}

func TestAMisnamedColumnOfAFrameIsRejected(t *testing.T) {
	names := format.Options{CheckNames: true}.NameCheck()
	for stored, rejected := range map[string]bool{"userId:int64": true, "other:int64": false} {
		if p := project(schema.MustParse(stored), schema.MustParse("user_id:int64?").Fields, names); (p.err != nil) != rejected {
			t.Errorf("%s: got %v", stored, p.err)
		}
	}
}
