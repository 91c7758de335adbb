package kinesis

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/smithy-go"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestABacklogOfLargeRecordsIsReadAheadWithinTheBudget(t *testing.T) {
	const shards, recordBytes = 8, 500_000
	data := make([]byte, recordBytes)
	var served atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct {
			ShardIterator string
			Limit         int
		}
		_ = json.NewDecoder(r.Body).Decode(&in)
		out, items := map[string]any{"ShardIterator": "1"}, []any{}
		switch _, action, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "."); action {
		case "ListShards":
			for i := range shards {
				items = append(items, map[string]any{"ShardId": strconv.Itoa(i)})
			}
			out = map[string]any{"Shards": items}
		case "GetRecords": // Kinesis can report no delay although a page is full
			at, _ := strconv.Atoi(in.ShardIterator)
			for n := range min(in.Limit, 20) {
				items = append(items, map[string]any{"SequenceNumber": strconv.Itoa(at + n), "Data": data, "ApproximateArrivalTimestamp": time.Now().Unix()})
			}
			served.Add(int64(len(items)) * recordBytes)
			out = map[string]any{"Records": items, "NextShardIterator": strconv.Itoa(at + len(items)), "MillisBehindLatest": 0}
		}
		_ = json.NewEncoder(w).Encode(out)
	}))
	t.Cleanup(server.Close)
	c, err := connect(t.Context(), connector.Env{Dial: new(net.Dialer).DialContext}, options(t, Kind.Source.Fields, server.URL, ""), target{StreamARN: testARN})
	if err != nil {
		t.Fatal(err)
	}
	b := open(t, c, reading{start: startEarliest, bounded: true}, "")
	full := func() (n int) {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, s := range b.shards {
			if s.bytes > b.share() {
				n++
			}
		}
		return n
	}
	for deadline := time.Now().Add(2 * time.Minute); full() < shards; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("only %d shards have read ahead", full())
		}
	}
	if n := served.Load(); n > 2*aheadBytes {
		t.Errorf("%d MiB were read ahead", n>>20)
	}
	for range served.Load()/recordBytes + 1 {
		if _, err := b.Receive(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAWrongClockIsNotAWrongKey(t *testing.T) {
	for message, permanent := range map[string]bool{
		"Signature expired: 20260101T000000Z is now earlier than 20260101T001000Z":            false,
		"Signature not yet current: 20260101T001000Z is still later than 20260101T000500Z":    false,
		"The request signature we calculated does not match the signature that you provided.": true,
	} {
		err := new(client).explain(fmt.Errorf("GetRecords: %w", &smithy.GenericAPIError{Code: "InvalidSignatureException", Message: message}))
		if errors.Is(err, connector.ErrPermanent) != permanent {
			t.Error(err)
		}
	}
}
