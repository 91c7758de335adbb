package endpoints

import (
	"errors"

	weir "github.com/weirstream/weir/sdk/go"
)

type payment struct {
	User, Merchant string
	Amount         int64
}

type scored struct {
	User    string
	Risk    int64
	Verdict string
	Total   int64
}

type assessment struct {
	Risk int64 `json:"risk"`
}

var (
	endpoints = weir.Keyed("endpoints", "user")
	payments  = weir.In[payment](endpoints, "payments")
	out       = weir.Out[scored](endpoints)
	seen      = weir.ValueOf[int64](endpoints, "seen")
	risk      = weir.EndpointOf(endpoints, "risk")
)

func merchantRisk(request weir.Pending) (int64, error) {
	answer, err := request.Wait()
	var failed *weir.EndpointError
	switch {
	case errors.As(err, &failed):
		return 100, nil
	case err != nil:
		return 0, err
	case answer.Status != 200:
		return 50, nil
	}
	var a assessment
	err = answer.JSON(&a)
	return a.Risk, err
}

func init() {
	payments.On(func(ctx *weir.Context, p *payment) error {
		total := seen.Edit(ctx)
		*total += p.Amount
		merchantRequest := risk.Start(ctx, weir.EndpointRequest{Path: "/merchants/" + p.Merchant})
		answer, err := risk.Get(ctx, "/users/"+p.User)
		if err != nil {
			return err
		}
		var score assessment
		if err := answer.JSON(&score); err != nil {
			return err
		}
		merchant, err := merchantRisk(merchantRequest)
		if err != nil {
			return err
		}
		score.Risk += merchant
		review, err := risk.Post(ctx, "/reviews", score)
		if err != nil {
			return err
		}
		out.Emit(ctx, scored{p.User, score.Risk, review.Headers["x-verdict"], *total})
		return nil
	})
}
