package predict

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// attempt is an operator whose model returns its input in uppercase when the test lets it.
type attempt struct {
	*operatortest.Run
	t *testing.T

	mu        sync.Mutex
	held      map[string]chan struct{}
	requested []string
}

func start(t *testing.T, segments [][]state.Entry) *attempt {
	a := &attempt{t: t, held: map[string]chan struct{}{}}
	env := func(context.Context) endpoint.Env { return endpoint.Env{Stub: a.answer} }
	a.Run = operatortest.Open(t, operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New(env) }, Key: []string{"all"},
		Config: `{"model":"m","task":"completion","column":"text","as":"result","options":{"url":"http://model.test"}}`,
		Inputs: []native.Input{{Schema: schema.MustParse("text:utf8,all:bool")}},
	}, operatortest.KeepRows, segments...)
	a.wake()
	return a
}

func (a *attempt) answer(r *endpoint.Request) (endpoint.Response, bool, error) {
	var body struct{ Messages []message }
	err := json.Unmarshal(r.Body, &body)
	text, release := body.Messages[0].Content, make(chan struct{})
	a.mu.Lock()
	a.held[text], a.requested = release, append(a.requested, text)
	a.mu.Unlock()
	<-release
	return endpoint.Response{Status: http.StatusOK, Body: fmt.Appendf(nil, `{"choices":[{"message":{"content":%q}}]}`, strings.ToUpper(text))}, true, err
}

func (a *attempt) wake() {
	synctest.Wait()
	if err := a.Operator.(operator.Async).Woken(); err != nil {
		a.t.Fatal(err)
	}
	synctest.Wait()
}

// release answers the request for a text, if it is outstanding.
func (a *attempt) release(text string) bool {
	synctest.Wait()
	release, ok := a.held[text]
	if ok {
		delete(a.held, text)
		close(release)
		a.wake()
	}
	return ok
}

func (a *attempt) releaseAll() {
	synctest.Wait()
	for text := range a.held {
		a.release(text)
	}
}

func rowText(i int) string { return fmt.Sprint("row", i) }

// step adds row i and a watermark, and answers a random earlier row.
func (a *attempt) step(i int) (answered string) {
	a.Process(0, operatortest.Of(int64(i), rowText(i), true))
	a.Watermark(0, element.Watermark{Time: int64(i)})
	if n := len(a.Marks); n > 0 && a.Marks[n-1].Time >= int64(i) {
		a.t.Fatalf("the watermark has passed row %d, which has no prediction", i)
	}
	if text := rowText(max(0, i-rand.New(rand.NewPCG(uint64(i), 0)).IntN(4))); a.release(text) {
		return text
	}
	return ""
}

func TestPredictionsStayInOrderThroughAKillAtEveryStep(t *testing.T) {
	const rows, checkpointEvery = 30, 4
	for killAt := range rows {
		synctest.Test(t, func(t *testing.T) {
			var segments [][]state.Entry
			var output []operatortest.Row
			var answered, committed []string
			first, resumeAt := start(t, nil), 0
			for i := range killAt + 1 {
				if i%checkpointEvery == 0 {
					if i == 4*checkpointEvery {
						first.releaseAll()
					}
					segments = append(segments, first.Barrier())
					output, committed, resumeAt = slices.Clone(first.Rows), slices.Clone(answered), i
				}
				answered = append(answered, first.step(i))
			}
			first.releaseAll()
			first.Close()

			second := start(t, segments)
			for i := resumeAt; i < rows; i++ {
				second.step(i)
			}
			second.releaseAll()
			segments = append(segments, second.Barrier())
			second.Close()
			if output = append(output, second.Rows...); len(output) != rows || second.Marks[len(second.Marks)-1].Time != rows-1 {
				t.Fatalf("kill at %d: output %v, watermarks %v", killAt, output, second.Marks)
			}
			for i, row := range output {
				if row.Time != int64(i) || row.Values[0] != rowText(i) || row.Values[2] != strings.ToUpper(rowText(i)) {
					t.Fatalf("kill at %d: row %d is %v", killAt, i, row)
				}
			}
			if slices.ContainsFunc(second.requested, func(text string) bool { return slices.Contains(committed, text) }) {
				t.Errorf("kill at %d: requested %q after %q were committed", killAt, second.requested, committed)
			}
			third := start(t, segments)
			if third.Close(); len(third.Rows)+len(third.requested) > 0 {
				t.Errorf("kill at %d: completed rows were restored", killAt)
			}
		})
	}
}

func TestAnEmbeddingMustHaveTheRequestedDimension(t *testing.T) {
	c := Config{Task: Embedding, Parameters: map[string]json.RawMessage{"dimensions": []byte("2")}}
	for values, rejected := range map[string]bool{"1,2": false, "1,2,3": true} {
		got, err := c.prediction(endpoint.Response{Status: 200, Body: []byte(`{"data":[{"embedding":[` + values + `]}]}`)})
		if err != nil || strings.Contains(string(got), "3 dimensions, expected 2") != rejected {
			t.Errorf("[%s]: got %q and %v", values, got, err)
		}
	}
}

func FuzzDecodeResponse(f *testing.F) {
	f.Add([]byte(`{"choices":[{"message":{"content":"a"}}],"data":[{"embedding":[0.5,1e3]}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = decodeResponse(Completion, body, true)
		if value, err := decodeResponse(Embedding, body, false); err == nil && (len(value) == 0 || len(value)%4 != 0) {
			t.Fatalf("an embedding of %d bytes", len(value))
		}
	})
}
