package udf

import (
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/functions"
)

func TestDelayedSignalsCountByTheirDueTimeAfterDowntime(t *testing.T) {
	s := newStage(t)
	s.run(commands("a", "signal 1h"), commands("b", "signal 1h"), commands("c", "signal 1h"))
	for id, delay := range map[string]time.Duration{"a": time.Minute, "b": 2 * time.Hour} {
		sent := make([]any, functions.Sent.Len())
		sent[functions.SentType], sent[functions.SentID], sent[functions.SentCallerType], sent[functions.SentCallerID] = "test/script", id, "test/script", id
		sent[functions.SentTypename], sent[functions.SentValue] = "test/signal", "delayed"
		sent[functions.SentOp], sent[functions.SentDelayMs] = int64(functions.OpDelay), delay.Milliseconds()
		s.must(s.operators[2].Process(0, operatortest.Batch(nil, functions.Sent, []operatortest.Row{{Values: sent}})))
	}
	s.checkpoint()
	s.committed.now += 3 * time.Hour.Microseconds()
	s.now = s.committed.now

	head := dispatch.New()
	s.must(head.Open(&operator.Context{Config: []byte("{}"), Outputs: []*schema.Schema{functions.Message}, Output: emitter(nil), Clock: func() int64 { return s.now }}))
	s.must(head.Watermark(0, element.Watermark{Time: element.MinTime, Status: element.Idle}))
	s.head = head
	s.restart()
	s.run(wait(dispatch.FeedbackGrace))
	s.expect("a: signal delayed", "b: signal signal test/signal: timed out", "c: signal signal test/signal: timed out")
}
