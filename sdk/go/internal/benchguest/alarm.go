package main

import (
	"encoding/binary"
	"errors"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

// alarm sends itself each message again when it is due, and then tells the outside:
// what docs/internals/benchmarks.md measures for delayed messages. A message is when it is due
// (u64, microseconds since 1970) and whether it has waited (u8).
var (
	alarm = weir.Stateful("bench.weir/alarm")
	rung  = weir.To(alarm, "bench.weir/rung", weir.AsBytes)
)

func init() {
	weir.On(alarm, weir.AsBytes, func(ctx *weir.Context, m *[]byte) error {
		v := *m
		if len(v) != 9 {
			return errors.New("expected a message of 9 bytes")
		}
		if v[8] == 1 {
			rung.Send(ctx, ctx.Self().ID, v)
			return nil
		}
		v[8] = 1 // in place: the message is this call's own
		due := time.UnixMicro(int64(binary.LittleEndian.Uint64(v)))
		weir.SendAfter(ctx, due.Sub(ctx.Now()), ctx.Self(), weir.AsBytes, v)
		return nil
	})
}
