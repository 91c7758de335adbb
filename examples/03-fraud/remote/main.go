// Command remote runs the merchant scorer as a remote function, written with the Go SDK of Apache
// Flink StateFun. With pipeline-remote.yaml, it replaces the embedded function and uses the same
// messages and state.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/apache/flink-statefun/statefun-sdk-go/v3/pkg/statefun"
)

const (
	fresh    = time.Hour // how long a merchant's score is cached
	attempts = 3
)

// Merchant is the function's reply: a score, or the reason why it is unavailable.
type Merchant struct {
	Score int64  `json:"score"`
	Error string `json:"error,omitempty"`
}

// The message types, with the type names that the other functions use.
var (
	scoreMerchant = statefun.MakeJsonType(statefun.TypeNameFrom("com.example/ScoreMerchant"))
	merchantScore = statefun.MakeJsonType(statefun.TypeNameFrom("com.example/MerchantScore"))
	expireScore   = statefun.MakeJsonType(statefun.TypeNameFrom("com.example/ExpireScore"))
)

var score = statefun.ValueSpec{Name: "score", ValueType: statefun.Int64Type}

// scorer calls the score service. During a call, Weir queues further messages for the same merchant
// and sends them together in the next request.
type scorer struct {
	service string
	client  http.Client
}

// Invoke implements statefun.StatefulFunction.
func (s *scorer) Invoke(ctx statefun.Context, m statefun.Message) error {
	if m.Is(expireScore) {
		ctx.Storage().Remove(score)
		return nil
	}
	var answer Merchant
	if !ctx.Storage().Get(score, &answer.Score) {
		if answer = s.lookUp(ctx, ctx.Self().Id); answer.Error == "" {
			ctx.Storage().Set(score, answer.Score)
			ctx.SendAfter(fresh, statefun.MessageBuilder{Target: ctx.Self(), Value: struct{}{}, ValueType: expireScore})
		}
	}
	ctx.Send(statefun.MessageBuilder{Target: *ctx.Caller(), Value: answer, ValueType: merchantScore})
	return nil
}

// lookUp calls the service, with at most three attempts.
func (s *scorer) lookUp(ctx statefun.Context, merchant string) (answer Merchant) {
	for range attempts {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.service+"/score/"+url.PathEscape(merchant), nil)
		if err != nil {
			return Merchant{Error: err.Error()}
		}
		if answer, err = s.ask(r); err == nil {
			return answer
		}
		answer = Merchant{Error: err.Error()}
	}
	return answer
}

func (s *scorer) ask(r *http.Request) (answer Merchant, err error) {
	response, err := s.client.Do(r)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("status %d", response.StatusCode)
	}
	return answer, json.NewDecoder(response.Body).Decode(&answer)
}

func main() {
	listen := flag.String("listen", "127.0.0.1:8000", "listen address; port 0 selects a free port")
	service := flag.String("service", "http://127.0.0.1:7171", "URL of the score service")
	flag.Parse()
	functions := statefun.StatefulFunctionsBuilder()
	err := functions.WithSpec(statefun.StatefulFunctionSpec{
		FunctionType: statefun.TypeNameFrom("com.example/merchant-scorer"),
		States:       []statefun.ValueSpec{score},
		Function:     &scorer{service: *service, client: http.Client{Timeout: 2 * time.Second}},
	})
	if err != nil {
		log.Fatal(err)
	}
	l, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("the merchant scorer is ready at http://%s\n", l.Addr())
	log.Fatal(http.Serve(l, functions.AsHandler()))
}
