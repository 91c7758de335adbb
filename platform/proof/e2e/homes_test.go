package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/platform/base/testseed"
)

// tally counts messages per address in the state "n", as a string, and records which endpoint was called.
type tally struct {
	mu    sync.Mutex
	seen  map[string]int64 // by address, the count at its last call
	where map[string]string
}

func (c *tally) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	address, n, known, messages := "", int64(0), false, int64(0)
	eachField(body, func(_ protowire.Number, call []byte) {
		eachField(call, func(field protowire.Number, part []byte) {
			switch field {
			case 1:
				eachField(part, func(_ protowire.Number, name []byte) { address += "/" + string(name) })
			case 2:
				known = true
				eachField(part, func(_ protowire.Number, value []byte) {
					eachField(value, func(field protowire.Number, text []byte) {
						if field == 3 {
							n, _ = strconv.ParseInt(string(text), 10, 64)
						}
					})
				})
			case 3:
				messages++
			}
		})
	})
	if !known {
		_, _ = w.Write(appendBytes(nil, 101, appendBytes(nil, 1, appendBytes(appendBytes(nil, 1, []byte("n")), 3, []byte("t")))))
		return
	}
	n += messages
	c.mu.Lock()
	c.seen[address[1:]], c.where[address[1:]] = n, r.URL.Path
	c.mu.Unlock()
	mutation := appendBytes(appendBytes(appendNumber(nil, 1, 1), 2, []byte("n")), 3, typed("t", strconv.AppendInt(nil, n, 10)))
	_, _ = w.Write(appendBytes(nil, 100, appendBytes(nil, 1, mutation)))
}

// eachField visits the bytes fields of a message.
func eachField(b []byte, visit func(protowire.Number, []byte)) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return
		}
		b = b[n:]
		size := protowire.ConsumeFieldValue(number, kind, b)
		if size < 0 {
			return
		}
		if kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(b)
			visit(number, value)
		}
		b = b[size:]
	}
}

// await waits until an address has counted to n, and returns the endpoint that was called.
func (c *tally) await(t *testing.T, address string, n int64) (place string) {
	t.Helper()
	for ctx := within(t, patience); ; {
		c.mu.Lock()
		got, where := c.seen[address], c.where[address]
		c.mu.Unlock()
		if got == n {
			return where
		}
		if pause(ctx, pollEvery) != nil {
			t.Fatalf("%s counts %d at %q, want %d", address, got, where, n)
		}
	}
}

// The savepoint is from an earlier release, whose file mapped the functions exp/* to one server. exp/c/9 has counted
// four messages and exp/d/9 two. A message to exp/c/waits is still pending.
func TestAFunctionTypeMovedToItsOwnServerKeepsReleasedStateAndMessages(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := &tally{seen: map[string]int64{}, where: map[string]string{}}
	server := httptest.NewServer(c)
	defer server.Close()
	w := alone(t)
	w.mustWeir(t, "", "savepoint", "import", "testdata/functions-released.tar")
	file := func(more string) string {
		return fmt.Sprintf("pipeline: counts\ncheckpoint: {interval: 200ms}\nfunctions:\n  remote:\n    - {types: exp/*, url: \"%s/all\"}\n", server.URL) + more
	}
	own := fmt.Sprintf("    - {types: exp/c, url: \"%s/own\"}\n", server.URL)
	w.mustWeir(t, file(own), "pipeline", "apply", "-", "--from-savepoint", "s1", "--positions", "start")
	send := func(address string) { w.mustWeir(t, "", "function", "send", address, "--json", "1") }
	counts := func(address string, n int64, place string) {
		t.Helper()
		if got := c.await(t, address, n); got != place {
			t.Errorf("%s counts to %d at %q, want %q", address, n, got, place)
		}
	}
	counts("exp/c/waits", 1, "/own")
	send("exp/c/9")
	counts("exp/c/9", 5, "/own")
	send("exp/d/9")
	counts("exp/d/9", 3, "/all")

	// Switch back. The previous revision processes messages until it stops, and each message counts once on either
	// server.
	w.mustWeir(t, file(""), "pipeline", "apply", "-")
	for n, ctx := int64(6), within(t, patience); ; n++ {
		send("exp/c/9")
		if c.await(t, "exp/c/9", n) == "/all" {
			break
		}
		if pause(ctx, pollEvery) != nil {
			t.Fatal("the new place is not asked")
		}
	}
}
