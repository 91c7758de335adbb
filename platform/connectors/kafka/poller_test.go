package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestOnePollReportsWhichTopicsHaveNewRecords(t *testing.T) {
	c := tool(t)
	names := []string{topic(t, 2), topic(t, 2), topic(t, 2)}
	var left []IdleSource
	for _, name := range names {
		produce(t, c, name, 2, 0, 10)
		s := sourceOf(t, SourceConfig{Topic: name})
		at := map[string]connector.Position{}
		for p, id := range []string{"0", "1"} {
			_, last := read(t, s, p, nil, 5)
			at[id] = last.After
		}
		left = append(left, IdleSource{Topic: name, Grows: true, At: at})
	}
	left = append(left, IdleSource{Topic: names[0], Uncommitted: true, At: left[0].At}, IdleSource{Topic: "nobody-made-it", At: left[0].At})
	l, err := NewPoller(cluster(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	want := func(what string, want ...bool) {
		t.Helper()
		var got []bool
		// The brokers may take a moment to report committed records.
		for begin := time.Now(); time.Since(begin) < deadline; time.Sleep(20 * time.Millisecond) {
			if got, err = l.News(t.Context(), left); err != nil {
				t.Fatal(err)
			}
			same := true
			for i := range want {
				same = same && got[i] == want[i]
			}
			if same {
				return
			}
		}
		t.Errorf("%s: %v, want %v", what, got, want)
	}
	want("all was read", false, false, false, false, true)
	produce(t, c, names[1], 2, 10, 1)
	want("a record has come", false, true, false, false, true)

	// An open transaction counts as new data only for sources that read uncommitted records.
	open := tool(t, kgo.TransactionalID("lookout"))
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, open, names[0], 2, 20, 2)
	want("a transaction is open", false, true, false, true, true)
	if err := open.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	want("it was committed", true, true, false, true, true)

	// The positions of another topic have the same offsets and another topic ID, as those of a recreated topic do.
	left[2].At = left[0].At
	want("the topic was recreated", true, true, true, true, true)
}
