package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

	"github.com/weirstream/weir/platform/base/testseed"
)

var payments = flag.Int("payments", 3000, "how many are judged while processes are killed")

func TestFraudAlertsAreThoseOfTheModelThroughTheDeathOfTheServer(t *testing.T) {
	c := newCards(t, alone(t))
	c.start("pipeline.yaml")
	c.judgeThrough(c.restart, c.restart, c.restart)
}

func TestFraudAlertsAreThoseOfTheModelThroughTheDeathOfAnyProcess(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t, "--role", "controller,gateway")
	c := newCards(t, w)
	deaths := []func(){c.restart}
	for _, m := range []*Member{worker(t, w.setup, "first", ""), worker(t, w.setup, "second", ""), c.scorer} {
		if err := m.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		deaths = append(deaths, func() { c.again(m) })
	}
	c.start("pipeline-remote.yaml")
	c.judgeThrough(deaths...)
}

// judgeThrough has payments judged, with deaths in the middle of the work.
func (c *cards) judgeThrough(deaths ...func()) {
	c.t.Helper()
	seed := testseed.Next(c.t)
	confirmations, transactions, expected := c.traffic(*payments, seed)
	c.publish("confirmations", confirmations)
	c.counted(fraudsOf(confirmations))
	share := len(transactions) / (len(deaths) + 1)
	for i, die := range deaths {
		c.publish("transactions", transactions[i*share:(i+1)*share])
		if i == 0 {
			c.alerts(1)
		}
		die()
	}
	c.publish("transactions", transactions[len(deaths)*share:])
	c.settle(expected)
}

func TestALookupThatDiesWithItsCallerIsMadeAgainAndCountsOnce(t *testing.T) {
	testseed.SkipUnlessFull(t)
	asked, answers := make(chan string, 10), make(chan string)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Header.Get("Idempotency-Key")
		select {
		case answer := <-answers:
			fmt.Fprint(w, answer)
		case <-r.Context().Done():
		}
	}))
	defer service.Close()
	c := newCards(t, alone(t))
	c.replace[1], c.scorer.Args[1] = service.URL, service.URL
	if err := c.scorer.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, at := range []struct {
		file string
		die  func()
	}{{"pipeline.yaml", c.restart}, {"pipeline-remote.yaml", func() { c.again(c.scorer) }}} {
		c.mustWeir(t, c.file(at.file), "pipeline", "apply", "-", "--allow-dropped-state") // of the other scorer
		if want != nil {                                                                  // it was stopped
			c.mustWeir(t, "", "pipeline", "resume", "fraud")
		}
		c.publish("transactions", []string{payment(at.file, "ann", "shop", 900)})
		before := <-asked
		at.die()
		if again := <-asked; again != before {
			t.Errorf("%s: the first call had the key %q, the next one %q", at.file, before, again)
		}
		answers <- `{"score":100}`
		want = append(want, fmt.Sprintf(`{"id":%q,"account":"ann","merchant":"shop","amount":900,"frauds":0,"merchant_score":100,"score":83}`, at.file))
		c.settle(want)
	}
}

func TestAScorerThatIsDownLosesNothingAndRestartsNoJob(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := newCards(t, alone(t))
	c.start("pipeline-remote.yaml", "{types: com.example/merchant-scorer,", "{types: com.example/merchant-scorer, call_timeout: 1s,")
	confirmations, transactions, expected := c.traffic(300, 7)
	c.publish("confirmations", confirmations)
	frauds := fraudsOf(confirmations)
	c.counted(frauds)
	c.publish("transactions", transactions)
	merchants := map[string]bool{}
	for _, r := range transactions {
		merchants[who(r).Merchant] = true
	}
	ctx := within(t, patience)
	for { // until all merchants were given up for now; the others go on meanwhile
		c.counted(frauds)
		r, err := c.client.Functions.ListQuarantine(ctx, connect.NewRequest(&weirv1.ListQuarantineRequest{Namespace: Namespace}))
		if err == nil && len(r.Msg.GetFunctions()) == len(merchants) {
			break
		}
		if pause(ctx, pollEvery) != nil {
			t.Fatalf("of %d merchants these are in quarantine: %v, %v", len(merchants), r, err)
		}
	}
	if err := c.scorer.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	// The first answer, to whomever, brings the others back.
	c.publish("transactions", []string{payment("new", "ann", "shop-51", 1)})
	c.alerts(len(expected))
	s, err := c.client.Status(t.Context(), "fraud")
	if err != nil || s.Pipeline.Restarts != 0 || s.Pipeline.Attempt != 1 {
		t.Errorf("the job was restarted: %v, %v", s, err)
	}
	c.settle(expected)
}

func TestTheScoreServiceMayFailTwiceAndAFunctionIsAddedWhenAllIsCounted(t *testing.T) {
	testseed.SkipUnlessFull(t)
	c := newCards(t, alone(t))
	c.start("pipeline.yaml")
	for times, want := range map[int]string{2: `{"score":83}`, 3: `status 503 Service Unavailable (after 3 attempts)"}`} {
		merchant := fmt.Sprintf("fails-%d", times)
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, fmt.Sprintf("%s/fail/%s?times=%d", c.replace[1], merchant, times), nil)
		if err != nil {
			t.Fatal(err)
		}
		if answer, err := http.DefaultClient.Do(r); err != nil || answer.Body.Close() != nil || answer.StatusCode != http.StatusOK {
			t.Fatal(answer, err)
		}
		var got json.RawMessage
		if err := c.ask("com.example/merchant-scorer", merchant, "com.example/ScoreMerchant", &got); err != nil || !strings.HasSuffix(string(got), want) {
			t.Errorf("after %d failures %s, %v; want %s", times, got, err, want)
		}
	}
	c.publish("confirmations", []string{`{"account":"ann"}`, `{"account":"ann"}`, `{"account":"ann"}`, `{"account":"bob"}`})
	frauds := map[string]int{"ann": 3, "bob": 1}
	c.counted(frauds)
	c.idle()

	c.mustWeir(t, "", "savepoint", "create", "fraud")
	c.mustWeir(t, "", "pipeline", "stop", "fraud")
	c.mustWeir(t, "", "pipeline", "apply", c.withThresholds())
	c.mustWeir(t, "", "pipeline", "resume", "fraud")
	c.state(t, "fraud", "running")
	c.counted(frauds)
	c.mustWeir(t, "", "function", "send", "com.example/threshold/ann", "--typename", "com.example/SetThreshold", "--json", `{"above":91}`)
	var verdict struct{ Alert bool }
	if err := c.ask("com.example/threshold", "ann", "com.example/Score", &verdict); err != nil { // behind the message before
		t.Fatal(err)
	}
	// Both have 8.32 points of 6: 91 percent.
	c.publish("transactions", []string{payment("more", "ann", "fails-2", 500), payment("less", "bob", "fails-2", 1000)})
	c.settle([]string{`{"id":"less","account":"bob","merchant":"fails-2","amount":1000,"frauds":1,"merchant_score":83,"score":91}`})
}
