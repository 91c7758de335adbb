package printer

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestRowsArePrefixedWithTheirChangeKind(t *testing.T) {
	rows := schema.MustParse("city:utf8,n:int64?")
	for _, c := range []struct {
		options string
		mode    connector.Mode
		kinds   []batch.Kind
		want    string
	}{
		{`{}`, connector.Append, nil, "{\"city\":\"Oslo\",\"n\":0}\n{\"city\":\"Oslo\",\"n\":null}\n"},
		{`{"format":"csv","print-identifier":"out>"}`, connector.Append, nil, "out> Oslo,0\nout> Oslo,\n"},
		{`{"format":"csv"}`, connector.Retract, nil, "+I Oslo,0\n+I Oslo,\n"},
		{`{"format":"csv"}`, connector.Retract, []batch.Kind{batch.UpdateBefore, batch.UpdateAfter}, "-U Oslo,0\n+U Oslo,\n"},
		{`{"format":"csv"}`, connector.Retract, []batch.Kind{batch.Insert, batch.Delete}, "+I Oslo,0\n-D Oslo,\n"},
	} {
		v, err := spec.Read(json.RawMessage(c.options))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		s, err := open(t.Context(), connector.Env{Stdout: &out}, v, rows, connector.SinkPlan{Mode: c.mode, Guarantee: connector.AtLeastOnce})
		if err != nil {
			t.Fatal(err)
		}
		w, err := s.Open(t.Context(), connector.WriterID{})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(rows)
		for i := range 2 {
			b.Column(0).AppendString("Oslo")
			if i == 0 {
				b.Column(1).AppendInt64(0)
			} else {
				b.Column(1).AppendNull()
			}
			if c.kinds == nil {
				b.EndRow(0)
			} else {
				b.EndChange(0, c.kinds[i])
			}
		}
		made := b.Finish("", 0)
		if err := w.Write(made); err != nil {
			t.Fatal(err)
		}
		made.Release()
		if out.String() != c.want {
			t.Errorf("%s %s: got %q, want %q", c.options, c.mode, out.String(), c.want)
		}
	}
}
