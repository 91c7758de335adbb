// Command bench is a server of functions with the unchanged Go SDK, as
// docs/internals/benchmarks.md measures remote functions.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/apache/flink-statefun/statefun-sdk-go/v3/pkg/statefun"
)

var (
	bounceType = statefun.TypeNameFrom("bench.remote/bounce")
	seen       = statefun.ValueSpec{Name: "seen", ValueType: statefun.Int64Type}
)

// bounce counts a message and passes it on to another address: the text is the
// state of a random number generator, the number of addresses, and padding.
func bounce(ctx statefun.Context, m statefun.Message) error {
	text := m.AsString()
	number, rest, _ := strings.Cut(text, " ")
	addresses, pad, found := strings.Cut(rest, " ")
	x, err := strconv.ParseUint(number, 10, 64)
	n, err2 := strconv.ParseUint(addresses, 10, 64)
	if err := errors.Join(err, err2); err != nil || !found || n == 0 {
		return fmt.Errorf("message %q: want two numbers and padding: %w", text, err)
	}
	var count int64
	ctx.Storage().Get(seen, &count)
	ctx.Storage().Set(seen, count+1)
	x ^= x << 13
	x ^= x >> 7
	x ^= x << 17
	ctx.Send(statefun.MessageBuilder{
		Target: statefun.Address{FunctionType: bounceType, Id: strconv.FormatUint(x%n, 10)},
		Value:  fmt.Sprintf("%d %d %s", x, n, pad),
	})
	return nil
}

// answer gives the caller its message back.
func answer(ctx statefun.Context, m statefun.Message) error {
	if caller := ctx.Caller(); caller != nil {
		ctx.Send(statefun.MessageBuilder{Target: *caller, Value: m.AsString()})
	}
	return nil
}

func main() {
	log.SetOutput(io.Discard) // the SDK tells of each type
	builder := statefun.StatefulFunctionsBuilder()
	for _, spec := range []statefun.StatefulFunctionSpec{
		{FunctionType: bounceType, States: []statefun.ValueSpec{seen}, Function: statefun.StatefulFunctionPointer(bounce)},
		{FunctionType: statefun.TypeNameFrom("bench.remote/answer"), Function: statefun.StatefulFunctionPointer(answer)},
		{FunctionType: statefun.TypeNameFrom("bench.neighbour/answer"), Function: statefun.StatefulFunctionPointer(answer)},
	} {
		if err := builder.WithSpec(spec); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Fprintln(os.Stdout, l.Addr()) // whoever starts it reads where it listens
	http.Handle("/statefun", builder.AsHandler())
	http.HandleFunc("/failing", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "simulated failure", http.StatusInternalServerError)
	})
	http.HandleFunc("/slow", func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // so that it is seen when the caller goes
		select {
		case <-time.After(10 * time.Second):
		case <-r.Context().Done():
		}
	})
	fmt.Fprintln(os.Stderr, http.Serve(l, nil))
	os.Exit(1)
}
