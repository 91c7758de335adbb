package main

import (
	"crypto/rand"
	"fmt"
	"time"

	weir "github.com/weirstream/weir/sdk/go"
)

// sessions sums the doubled numbers of a key, and reports the sum after ten microseconds without a row.
var (
	sessions      = weir.Keyed("sessions", "k")
	sessionRows   = weir.In[Number](sessions, "numbers")
	sessionOut    = weir.Out[Said](sessions)
	sessionSum    = weir.ValueOf[int64](sessions, "sum")
	sessionEnd    = weir.ValueOf[int64](sessions, "end")
	sessionTimer  = weir.EventTimer(sessions, "quiet")
	sessionServer = weir.EndpointOf(sessions, "api")
)

// cached requests a token unless it has one. Negative numbers make it misbehave.
var (
	cached       = weir.Keyed("cached", "k")
	cachedRows   = weir.In[Number](cached, "numbers")
	cachedOut    = weir.Out[Said](cached)
	cachedToken  = weir.ValueOf[int64](cached, "token", weir.TTL(time.Second))
	cachedServer = weir.EndpointOf(cached, "api")
	cachedRuns   int64
)

func double(ctx *weir.Context, api *weir.Endpoint, path string, n int64) (doubled int64, err error) {
	response, err := api.Post(ctx, path, n)
	if err == nil {
		err = response.JSON(&doubled)
	}
	return doubled, err
}

func init() {
	sessionRows.On(func(ctx *weir.Context, r *Number) error {
		end := sessionEnd.Edit(ctx)
		sessionTimer.Delete(ctx, time.UnixMicro(*end))
		*end = ctx.Time().UnixMicro() + 10
		sessionTimer.Set(ctx, time.UnixMicro(*end))
		sum := sessionSum.Edit(ctx)
		sessionOut.Emit(ctx, Said{r.K, fmt.Sprint("before ", *sum)})
		doubled, err := double(ctx, sessionServer, "/first/"+r.K, r.N)
		if err != nil {
			return err
		}
		*sum += doubled
		_, err = double(ctx, sessionServer, "/second/"+r.K, *sum)
		return err
	})
	sessionTimer.On(func(ctx *weir.Context, _ time.Time) error {
		key, sum := weir.Key[string](ctx), sessionSum.Edit(ctx)
		doubled, err := double(ctx, sessionServer, "/close"+version+"/"+key, *sum)
		*sum = 0
		sessionOut.Emit(ctx, Said{key, fmt.Sprint("closed ", doubled)})
		return err
	})

	cachedRows.On(func(ctx *weir.Context, r *Number) error {
		ctx.Infof("handling %d", r.N)
		token, ok := cachedToken.Get(ctx)
		n := r.N
		switch cachedRuns++; n {
		case -1:
			n = cachedRuns
		case -2:
			n = ctx.Now().UnixMicro() + time.Now().UnixMicro() + ctx.Rand().Int64N(1000) + int64(rand.Text()[0]) + 100*int64(rand.Text()[0])
		}
		var err error
		if !ok {
			token, _ = double(ctx, cachedServer, "/token", n) // ignoring ErrSuspended must be harmless
			cachedToken.Set(ctx, token)
		} else if _, err = double(ctx, cachedServer, "/use", token); err != nil {
			return err
		}
		cachedOut.Emit(ctx, Said{r.K, fmt.Sprint(ok)})
		return nil
	})
}

type single struct {
	N int64
}

// doubled is a scalar function that awaits.
var (
	doubled       = weir.Process("doubled")
	doubledIn     = weir.In[single](doubled, "arguments")
	doubledOut    = weir.Out[single](doubled)
	doubledServer = weir.EndpointOf(doubled, "api")
)

func init() {
	doubledIn.On(func(ctx *weir.Context, r *single) error {
		if r.N < 0 {
			return fmt.Errorf("%d is negative", r.N)
		}
		n, err := double(ctx, doubledServer, "/double", r.N)
		doubledOut.Emit(ctx, single{n})
		return err
	})
}

// priced has no key, and reads broadcast state before it awaits.
var (
	priced       = weir.Process("priced")
	pricedIn     = weir.In[single](priced, "numbers")
	pricedOrders = weir.Broadcast[Order](priced, "orders")
	pricedOut    = weir.Out[Said](priced)
	pricedRules  = weir.BroadcastOf[int64, string](priced, "rules")
	pricedServer = weir.EndpointOf(priced, "api")
)

// recent requests the sum of its key's earlier numbers, which expire.
var (
	recent        = weir.Keyed("recent", "k")
	recentRows    = weir.In[Number](recent, "numbers")
	recentOut     = weir.Out[Said](recent)
	recentNumbers = weir.ListOf[int64](recent, "numbers", weir.TTL(time.Second))
	recentServer  = weir.EndpointOf(recent, "api")
)

func init() {
	pricedOrders.On(func(*weir.Context, *Order) error { return nil })
	pricedIn.On(func(ctx *weir.Context, r *single) error {
		seen, _ := pricedRules.Get(ctx, r.N)
		for key, value := range pricedRules.All(ctx) {
			seen += fmt.Sprint(",", key, value)
		}
		_, err := double(ctx, pricedServer, "/"+seen+version, r.N)
		pricedOut.Emit(ctx, Said{"", seen})
		return err
	})
	recentRows.On(func(ctx *weir.Context, r *Number) error {
		recentNumbers.Append(ctx, r.N)
		sum := int64(0)
		for n := range recentNumbers.All(ctx) {
			sum += n
		}
		doubled, err := double(ctx, recentServer, "/sum/"+version, sum)
		recentOut.Emit(ctx, Said{r.K, fmt.Sprint(doubled, " in version ", version)})
		return err
	})
}
