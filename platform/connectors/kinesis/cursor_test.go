package kinesis

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

const testARN = "arn:aws:kinesis:eu-west-1:000000000000:stream/s"

// fakeShard serves a stream with one shard and a retention period of 48 hours. A record's data is its sequence number.
type fakeShard struct {
	mu       sync.Mutex
	arrivals []time.Time // by sequence number
	trimmed  int         // the number of expired records
	fail     string      // the error code of the next GetRecords; three records arrive during that request
}

func (f *fakeShard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var in struct {
		StreamARN, ShardIterator, ShardIteratorType, StartingSequenceNumber string
		Timestamp                                                           float64
	}
	_ = json.NewDecoder(r.Body).Decode(&in) // an invalid request has no ARN
	var out map[string]any
	switch _, action, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "."); {
	case in.StreamARN != testARN:
		w.WriteHeader(http.StatusBadRequest)
		out = map[string]any{"__type": "AccessDeniedException"}
	case action == "DescribeStreamSummary":
		out = map[string]any{"StreamDescriptionSummary": map[string]any{"RetentionPeriodHours": 48, "MaxRecordSizeInKiB": 4096}}
	case action == "ListShards":
		out = map[string]any{"Shards": []any{map[string]any{"ShardId": "0"}}}
	case action == "GetShardIterator":
		at, _ := strconv.Atoi(in.StartingSequenceNumber)
		for at < len(f.arrivals) && (in.ShardIteratorType == "LATEST" || float64(f.arrivals[at].UnixMilli())/1000 < in.Timestamp) {
			at++
		}
		out = map[string]any{"ShardIterator": strconv.Itoa(at)}
	case f.fail != "":
		w.WriteHeader(http.StatusBadRequest)
		out, f.fail = map[string]any{"__type": f.fail}, ""
		f.arrivals = append(f.arrivals, time.Now(), time.Now(), time.Now())
	default:
		at, _ := strconv.Atoi(in.ShardIterator)
		records := []any{}
		for n := max(at, f.trimmed); n < len(f.arrivals); n++ {
			records = append(records, map[string]any{"SequenceNumber": strconv.Itoa(n), "Data": fmt.Append(nil, n), "ApproximateArrivalTimestamp": float64(f.arrivals[n].UnixMilli()) / 1000})
		}
		out = map[string]any{"Records": records, "NextShardIterator": strconv.Itoa(len(f.arrivals)), "MillisBehindLatest": 0}
	}
	_ = json.NewEncoder(w).Encode(out)
}

func (f *fakeShard) client(t *testing.T) *client {
	t.Helper()
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	c, err := connect(t.Context(), connector.Env{Dial: new(net.Dialer).DialContext}, options(t, Kind.Source.Fields, server.URL, ""), target{StreamARN: testARN})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestLatestKeepsItsStartThroughErrors(t *testing.T) {
	for _, code := range []string{throughputExceeded, expiredIterator, "InternalFailureException"} {
		f := &fakeShard{arrivals: []time.Time{time.Now().Add(-time.Hour)}, fail: code}
		same(t, code, take(t, open(t, f.client(t), reading{start: startLatest}, ""), 3), 1, 4)
	}
}

func TestExpiredRecordsAreReported(t *testing.T) {
	ago := func(hours int) time.Time { return time.Now().Add(-time.Duration(hours) * time.Hour) }
	position := func(arrived, checked int) string {
		return fmt.Sprintf(`{"0":{"after":"0","arrived":%d,"checked":%d}}`, ago(arrived).UnixMilli(), ago(checked).UnixMilli())
	}
	for name, c := range map[string]struct {
		position string
		trimmed  int
		lost     bool
	}{
		"the last record still exists":          {position(100, 100), 0, false},
		"the shard was idle and checked":        {position(100, 30), 1, false},
		"stopped for longer than the retention": {position(100, 60), 2, true},
		"everything expired":                    {position(100, 100), 3, true},
		"trimmed within the retention period":   {position(1, 1), 2, true},
		"a position without times":              {`{"0":{"after":"0"}}`, 0, false},
		"no record was ever read":               {fmt.Sprintf(`{"0":{"at":%d,"checked":%[1]d}}`, ago(100).UnixMilli()), 2, true},
	} {
		f := &fakeShard{arrivals: []time.Time{ago(100), ago(1), ago(1)}, trimmed: c.trimmed}
		client := f.client(t)
		b, err := openInbox(t.Context(), client, reading{bounded: true, log: slog.New(slog.DiscardHandler)}, c.position)
		if err == nil {
			b.Close()
		}
		if errors.As(err, new(*connector.DataLost)) != c.lost || (err != nil) != c.lost {
			t.Errorf("%s: %v", name, err)
		}
		skipping := open(t, client, reading{bounded: true, skipLoss: true}, c.position)
		if got := take(t, skipping, everything); !slices.Equal(got, from(max(c.trimmed, 1), 3)) || (skipping.TakeGap() != nil) != c.lost {
			t.Errorf("%s, skipping losses: %v", name, got)
		}
	}
}

func TestTheSizeLimitIsTheStreams(t *testing.T) {
	c := new(fakeShard).client(t)
	if l, err := c.limits(t.Context()); err != nil || l != (streamLimits{48 * time.Hour, 4 << 20}) {
		t.Errorf("%+v, %v", l, err)
	}
	c.target.StreamARN += "-denied"
	if l, err := c.limits(t.Context()); err != nil || l != defaultLimits {
		t.Errorf("without the permission: %+v, %v", l, err)
	}
}
