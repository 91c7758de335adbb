package jetstream

import (
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestAPositionCoversEarlierRecords(t *testing.T) {
	const nothing = ""
	for _, c := range []struct {
		here, there string
		want        bool
	}{
		{nothing, nothing, true},
		{nothing, `{"incarnation":1,"sequence":0}`, true},
		{nothing, `{"incarnation":1,"sequence":3}`, false},
		{`{"incarnation":1,"sequence":3}`, nothing, true},
		{`{"incarnation":1,"sequence":3}`, `{"incarnation":1,"sequence":3}`, true},
		{`{"incarnation":1,"sequence":2}`, `{"incarnation":1,"sequence":3}`, false},
		{`{"incarnation":1,"sequence":2,"clear":5}`, `{"incarnation":1,"sequence":3}`, true}, // 3 belongs to another partition
		{`{"incarnation":1,"sequence":2}`, `{"incarnation":1,"sequence":2,"clear":5}`, true},
		{`{"incarnation":1,"sequence":3,"row":4}`, `{"incarnation":1,"sequence":3}`, false}, // the rest of the message
		{`{"incarnation":1,"sequence":3,"row":4}`, `{"incarnation":1,"sequence":3,"row":4}`, true},
		{`{"incarnation":1,"sequence":3,"row":4}`, `{"incarnation":1,"sequence":3,"row":5}`, false},
		{`{"incarnation":1,"sequence":3,"row":4}`, `{"incarnation":1,"sequence":2}`, true},
		{`{"incarnation":1,"sequence":3}`, `{"incarnation":1,"sequence":3,"row":5}`, true},
	} {
		position := func(s string) connector.Position {
			if s == nothing {
				return nil
			}
			return connector.Position(s)
		}
		if got, err := Covers(position(c.here), position(c.there)); got != c.want || err != nil {
			t.Errorf("%s covers %s: %t, %v, want %t", c.here, c.there, got, err, c.want)
		}
	}
	if _, err := Covers(connector.Position(`{"incarnation":2,"sequence":9}`), connector.Position(`{"incarnation":1,"sequence":3}`)); err == nil {
		t.Error("positions in two topics were compared")
	}
}
