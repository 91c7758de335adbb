package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"math"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

const day = 24 * time.Hour

func of(name, id string) weir.Address { return weir.Address{Type: "com.example/" + name, ID: id} }

func pay(app *weirtest.App, t Transaction) {
	weirtest.Deliver(app, of("transaction-manager", t.ID), transactionType, t)
}

func confirm(app *weirtest.App, account string) {
	weirtest.Deliver(app, of("fraud-count", account), confirmFraudType, struct{}{})
}

// serve responds to the pending requests to the score service.
func serve(app *weirtest.App, answer func(merchant string) weir.Answer) {
	for _, r := range app.Requests() {
		app.Answer(r, answer(path.Base(r.URL)))
	}
}

func risk(percent int) func(string) weir.Answer {
	return func(string) weir.Answer {
		return weir.Answer{Status: 200, Body: []byte(`{"score":` + strconv.Itoa(percent) + `}`)}
	}
}

func unavailable(string) weir.Answer { return weir.Answer{Status: 503, Error: "status 503"} }

func raised(t *testing.T, app *weirtest.App) (out []Alert) {
	t.Helper()
	for _, given := range app.Egress("com.example/alerts") {
		out = append(out, weirtest.Decode(t, alertType, given.Typename, given.Value))
	}
	return out
}

// closed fails the test if a transaction has left state behind.
func closed(t *testing.T, app *weirtest.App, id string) {
	t.Helper()
	h := app.Of("com.example/transaction-manager")
	_, a := weirtest.State[Transaction](h, "transaction", id)
	_, b := weirtest.State[FraudCount](h, "fraud_count", id)
	_, c := weirtest.State[MerchantScore](h, "merchant_score", id)
	if a || b || c {
		t.Errorf("%s is judged and has state: transaction %v, fraud count %v, merchant score %v", id, a, b, c)
	}
}

func TestAllTrafficGivesTheAlertsOfTheModel(t *testing.T) {
	dir := t.TempDir()
	if out, err := exec.Command("go", "run", "./traffic", "-transactions", "3000", "-seed", "42", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	app := weirtest.NewApp(t)
	for _, c := range lines[struct{ Account string }](t, dir, "confirmations.jsonl") {
		weirtest.Queue(app, of("fraud-count", c.Account), confirmFraudType, struct{}{})
	}
	app.Settle()
	for i, p := range lines[Transaction](t, dir, "transactions.jsonl") {
		weirtest.Queue(app, of("transaction-manager", p.ID), transactionType, p)
		if i%100 == 99 { // lets many transactions wait for the service concurrently
			app.Settle()
			serve(app, func(merchant string) weir.Answer {
				return risk(int(crc32.ChecksumIEEE([]byte(merchant)) % 101))(merchant)
			})
		}
	}
	got, want := raised(t, app), lines[Alert](t, dir, "expected.jsonl")
	slices.SortFunc(got, func(a, b Alert) int { return cmp.Compare(a.ID, b.ID) })
	if len(want) < 100 || !slices.Equal(got, want) {
		t.Errorf("%d alerts, want these %d: %+v\ngot %+v", len(got), len(want), want, got)
	}
}

func lines[T any](t *testing.T, dir, name string) (out []T) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	for s := bufio.NewScanner(bytes.NewReader(b)); s.Scan(); {
		var v T
		if err := json.Unmarshal(s.Bytes(), &v); err != nil {
			t.Fatal(err)
		}
		out = append(out, v)
	}
	return out
}

// vectors counts the feature vectors that the model received.
func vectors(app *weirtest.App) float64 { return app.Of("com.example/model").Metric("payments_scored") }

func TestEitherOrderOfTheTwoAnswersGivesOneVector(t *testing.T) {
	app := weirtest.NewApp(t)
	pay(app, Transaction{"first", "ann", "shop", 1}) // the fraud count is available immediately
	if vectors(app) != 0 {
		t.Error("a vector without the merchant's score")
	}
	serve(app, risk(10)) // the score is now cached, so the seed determines which reply arrives first
	const n = 100
	for i := range n {
		weirtest.Queue(app, of("transaction-manager", strconv.Itoa(i)), transactionType, Transaction{strconv.Itoa(i), "ann", "shop", 1})
	}
	app.Settle()
	if vectors(app) != n+1 {
		t.Errorf("%v vectors of %d payments", vectors(app), n+1)
	}
	for i := range n {
		closed(t, app, strconv.Itoa(i))
	}
}

func TestAnAnswerThatComesTwiceCountsOnce(t *testing.T) {
	app := weirtest.NewApp(t)
	pay(app, Transaction{"t", "ann", "shop", 2000})
	for _, frauds := range []int64{7, 8} { // request 0 has been answered
		weirtest.Deliver(app, of("transaction-manager", "t"), fraudCountType, FraudCount{frauds})
	}
	serve(app, risk(100))
	if got := raised(t, app); vectors(app) != 1 || len(got) != 1 || got[0].Frauds != 0 {
		t.Errorf("%v vectors, alerts %+v", vectors(app), got)
	}
	weirtest.Deliver(app, of("transaction-manager", "t"), fraudCountType, FraudCount{9})
	closed(t, app, "t")
}

func TestAScoreOf81AlertsAnd80DoesNot(t *testing.T) {
	// Without frauds, at a merchant of risk 50, the points are amount/250 - 4. 80 percent
	// are ln(0.8/0.2) = 1.386 points, 81 are 1.450.
	app := weirtest.NewApp(t)
	pay(app, Transaction{"eighty", "ann", "shop", 1347})
	serve(app, risk(50))
	pay(app, Transaction{"eighty-one", "ann", "shop", 1363})
	for amount, want := range map[int64]int64{1347: 80, 1363: 81} {
		weirtest.DeliverFrom(app, weir.Address{Type: "test/me", ID: "1"}, of("model", "ann"), featuresType, Features{Amount: amount, Merchant: MerchantScore{Score: 50}})
		said := app.Outside()[len(app.Outside())-1]
		if got := weirtest.Decode(t, scoreType, said.Typename, said.Value).Score; got != want {
			t.Errorf("%d has the score %d, want %d", amount, got, want)
		}
	}
	if got := raised(t, app); len(got) != 1 || got[0] != (Alert{Transaction{"eighty-one", "ann", "shop", 1363}, 0, 50, "", 81}) {
		t.Errorf("alerts %+v", got)
	}
	closed(t, app, "eighty")
	closed(t, app, "eighty-one")
}

func TestAConfirmedFraudCountsFor30DaysAlsoThroughACrash(t *testing.T) {
	app := weirtest.NewApp(t)
	count := func(want int64) {
		t.Helper()
		got, there := weirtest.State[int64](app.Of("com.example/fraud-count"), "frauds", "ann")
		if got != want || there != (want > 0) {
			t.Errorf("on %s the count is %d (state: %v), want %d", app.Now().Format(time.DateTime), got, there, want)
		}
	}
	confirm(app, "ann")
	app.Advance(10 * day)
	confirm(app, "ann")
	count(2)
	app.Advance(20*day - time.Second)
	count(2)
	app.Restart()
	app.Advance(time.Second)
	count(1)
	app.Restart()
	app.Advance(10*day - time.Second)
	count(1)
	app.Advance(time.Second)
	count(0)
	app.Advance(365 * day)
	count(0)
	if app.Delayed() != 0 {
		t.Errorf("%d messages still wait", app.Delayed())
	}
}

func TestAMerchantsScoreIsAskedForOnceAnHour(t *testing.T) {
	app := weirtest.NewApp(t)
	asked := 0
	for i := range 10 {
		weirtest.Queue(app, of("transaction-manager", strconv.Itoa(i)), transactionType, Transaction{strconv.Itoa(i), "ann", "shop", 1})
	}
	app.Settle()
	asked += len(app.Requests())
	serve(app, risk(10))
	app.Advance(time.Hour - time.Second)
	pay(app, Transaction{"known", "ann", "shop", 1})
	asked += len(app.Requests())
	if n := vectors(app); n != 11 || asked != 1 || app.Delayed() != 1 {
		t.Errorf("%v transactions judged after %d requests, %d expiries wait; want 11, 1, 1", n, asked, app.Delayed())
	}
	app.Advance(time.Second)
	pay(app, Transaction{"later", "ann", "shop", 1})
	if len(app.Requests()) != 1 || app.Delayed() != 0 {
		t.Errorf("after an hour %d requests, %d expiries wait", len(app.Requests()), app.Delayed())
	}
}

func TestATransactionIsJudgedWithoutAScoreThatNobodyCanTell(t *testing.T) {
	app := weirtest.NewApp(t)
	for _, answer := range []func(string) weir.Answer{unavailable, func(string) weir.Answer { return weir.Answer{Status: 200, Body: []byte("<html>")} }} {
		pay(app, Transaction{"t", "ann", "shop", 3000})
		if r := app.Requests(); len(r) != 1 || r[0].Attempts != 3 {
			t.Fatalf("requests %+v", r)
		}
		serve(app, answer)
		closed(t, app, "t")
	}
	got := raised(t, app)
	if len(got) != 2 || got[0].MerchantError != "status 503" || got[1].MerchantError != `unexpected response from the score service: "<html>"` {
		t.Fatalf("alerts %+v", got)
	}
	// An unknown merchant has the risk 50: 12 + 2 - 6 points.
	if want := int64(math.Round(100 / (1 + math.Exp(-8)))); got[0].Score != want || app.Delayed() != 0 {
		t.Errorf("score %d, want %d; %d wait", got[0].Score, want, app.Delayed())
	}
}
