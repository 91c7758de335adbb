package kinesis

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

// A stream that rejects every third record, and occasionally all of them, stores each record once and in order per key.
func TestOnlyRejectedRecordsAreResent(t *testing.T) {
	var mu sync.Mutex
	var got []string
	calls := 0
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var ask struct{ Records []entry }
		if err := json.NewDecoder(r.Body).Decode(&ask); err != nil || len(ask.Records) > putRecords {
			t.Errorf("%d records, %v", len(ask.Records), err)
		}
		if calls++; calls == 2 {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, `{"__type":%q,"message":"slow down"}`, throughputExceeded)
			return
		}
		answers := make([]map[string]string, len(ask.Records))
		for i, e := range slices.Backward(ask.Records) { // the order within a request is undefined
			if i%3 == 1 && calls < 5 {
				answers[i] = map[string]string{"ErrorCode": throughputExceeded, "ErrorMessage": "slow down"}
				continue
			}
			answers[i] = map[string]string{"SequenceNumber": "1", "ShardId": "shardId-000000000000"}
			got = append(got, string(e.Data))
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"FailedRecordCount": 1, "Records": answers})
	}))
	t.Cleanup(srv.Close)
	env := connector.Env{Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}
	c, err := connect(t.Context(), env, options(t, Kind.Sink.Fields, srv.URL, "s"), target{StreamName: "s"})
	if err != nil {
		t.Fatal(err)
	}
	put(t, c, 0, 700)
	var want []string
	for i := range 700 {
		want = append(want, fmt.Sprint(i))
	}
	last := map[int]int{}
	for _, text := range got {
		n, _ := strconv.Atoi(text)
		if n < last[n%10] {
			t.Errorf("record %d was stored after record %d of the same key", n, last[n%10])
		}
		last[n%10] = n
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("%d records came, want 700 once", len(got))
	}
}
