package rpc_test

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/key"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestRecordsPostedWithAKeyStayInOnePartitionInOrder(t *testing.T) {
	const partitions = 4
	w := newWorld(t)
	w.createTopic(t, "steps", partitions)
	var want []string
	for i, c := range []struct {
		query, header, id string
		status            int
	}{
		{"?key=ann", "", "", http.StatusOK},
		{"", "ann", "", http.StatusOK},
		{"?key=ann", "ann", "", http.StatusOK},
		{"?key=ann", "", "first", http.StatusOK},
		{"", "ann", "second", http.StatusOK},
		{"?key=ann", "bob", "", http.StatusBadRequest},
		{"?key=", "", "", http.StatusBadRequest},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, w.url+"/v1/topics/steps"+c.query, strings.NewReader(strconv.Itoa(i)))
		must(t, err)
		for name, value := range map[string]string{"Weir-Key": c.header, "Idempotency-Key": c.id} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		response, err := trusting().Do(r)
		must(t, err)
		must(t, response.Body.Close())
		if response.StatusCode != c.status {
			t.Errorf("%+v: status %d", c, response.StatusCode)
		}
		if c.status == http.StatusOK {
			want = append(want, strconv.Itoa(i))
		}
	}
	var got []string
	for _, r := range w.read(t, &weirv1.ReadRequest{Topic: "steps", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}) {
		got = append(got, string(r.GetValue()))
		if string(r.GetKey()) != "ann" || int(r.GetPartition()) != key.Partition([]byte("ann"), partitions) {
			t.Errorf("record %s has key %q and is in partition %d", r.GetValue(), r.GetKey(), r.GetPartition())
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}
