package weir_test

import (
	"errors"
	"slices"
	"testing"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

type quoteRequest struct{ Symbol string }

type quoted struct {
	Symbol string
	Sum    int64
}

var (
	quoting       = weir.Keyed("quoting", "symbol")
	quoteRequests = weir.In[quoteRequest](quoting, "requests")
	quotes        = weir.Out[quoted](quoting)
	quoteSum      = weir.ValueOf[int64](quoting, "sum")
	prices        = weir.EndpointOf(quoting, "prices")
)

func init() {
	quoteRequests.On(func(ctx *weir.Context, r *quoteRequest) error {
		response, err := prices.Post(ctx, "/quote", r.Symbol)
		if err != nil {
			return err
		}
		var price int64
		if err := response.JSON(&price); err != nil {
			return err
		}
		*quoteSum.Edit(ctx) += price
		quotes.Emit(ctx, quoted{r.Symbol, *quoteSum.Edit(ctx)})
		return nil
	})
}

func TestHarnessAnswersEachRequestOnce(t *testing.T) {
	var requests []string
	h := weirtest.New(t, "quoting", weirtest.Endpoint("prices", func(r weir.EndpointRequest) (weir.Response, error) {
		requests = append(requests, r.Method+" "+r.Path+" "+string(r.Body))
		if string(r.Body) == `"B"` {
			return weir.Response{}, errors.New("connection refused")
		}
		return weir.Response{Status: 200, Body: []byte("7")}, nil
	}))
	h.Send("requests", quoteRequest{"A"}, quoteRequest{"B"}, quoteRequest{"A"})
	if got, want := weirtest.Rows[quoted](h, "out"), []quoted{{"A", 7}, {"A", 14}}; !slices.Equal(got, want) {
		t.Errorf("rows = %v, want %v", got, want)
	}
	if failures := h.Failures(); len(failures) != 1 || failures[0].Text != "connection refused" {
		t.Errorf("failures = %v, want one refused connection", failures)
	}
	if want := []string{`POST /quote "A"`, `POST /quote "B"`, `POST /quote "A"`}; !slices.Equal(requests, want) {
		t.Errorf("requests = %q, want %q", requests, want)
	}
}
