package nats

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestUnreadMessagesOfASubjectAreReservedAndLimited(t *testing.T) {
	const limit, size, messages = 128 << 20, 512 << 10, 100
	server, nc := outside(t, t.TempDir(), "127.0.0.1:0")
	defer server.Close()
	defer nc.Close()
	s, err := sourceOf(t, `"url":"`+server.URL()+`","subject":"flood"`)
	if err != nil {
		t.Fatal(err)
	}
	account := memory.NewRoot(limit)
	s.(*source).server.budget = readahead.New(account)
	r, err := s.Open(t.Context(), connector.Split{ID: onlySplit}, nil)
	if err != nil {
		t.Fatal(err)
	}
	sub := r.(*reader).feed.(*subjectFeed).sub
	for range messages {
		nc.Publish("flood", make([]byte, size))
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		pending, bytes, _ := sub.Pending()
		dropped, _ := sub.Dropped()
		if pending+dropped == messages && dropped > 0 && account.Used() >= int64(bytes-4<<20) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes wait, %d are reserved, and %d messages were dropped", bytes, account.Used(), dropped)
		}
	}
	if r.Close(); account.Used() != 0 {
		t.Errorf("%d bytes remain reserved", account.Used())
	}
}
