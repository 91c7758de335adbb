package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const (
	fraudFolder  = "examples/03-fraud"
	scoreService = "127.0.0.1:7171"
)

// payment is an alert, with what led to it.
type payment struct {
	ID, Account, Merchant string
	Amount, Frauds, Score int
	MerchantScore         int    `json:"merchant_score"`
	MerchantError         string `json:"merchant_error"`
}

// fraud feeds payments to functions that judge them together, beside a service that
// one of them asks, and holds the alerts against those that were calculated.
func fraud(ctx context.Context, s *stage) error {
	source, err := s.source(fraudFolder)
	if err != nil {
		return err
	}
	fmt.Fprint(s.out, "Next, stateful functions written in Go check card payments for fraud. Compiling…\n\n")
	if err := s.build(ctx, source, nil, "-o", s.dir+"/", "./scores", "./traffic"); err != nil {
		return err
	}
	service, err := s.startScores(ctx)
	if err != nil {
		return err
	}
	if err := s.deploy(ctx, source, "fraud", []string{"transactions", "confirmations", "alerts"}, "http://"+scoreService, service); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, filepath.Join(s.dir, "traffic"), s.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot generate transactions: %w: %s", err, out)
	}
	frauds := map[string]int{}
	if err := s.publishFile(ctx, "confirmations", func(account string) { frauds[account]++ }); err != nil {
		return err
	}
	if err := s.counted(ctx, frauds); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "loaded the confirmed fraud reports of %d accounts; publishing the payments\n\n", len(frauds))
	expected, err := s.expected()
	if err != nil {
		return err
	}
	started, alerts := time.Now(), s.follow(ctx, "alerts")
	fed, count, known, worst := 0, 0, len(expected), payment{}
	if err := s.publishFile(ctx, "transactions", func(string) { fed++ }); err != nil {
		return err
	}
	last, err := s.watch(ctx, alerts, "fraud", func(text string) {
		p := parsePayment(text)
		if p.Score > worst.Score {
			worst = p
		}
		count++
		delete(expected, text)
		s.shown(count, p.String())
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\n%d payments in, %d alerts out in %.1f s.", fed, count, last.Sub(started).Seconds())
	if len(expected) > 0 || count != known {
		return fmt.Errorf("expected %d alerts, but %d are missing", known, len(expected))
	}
	fmt.Fprintln(s.out, " They match an independent calculation: nothing was lost or duplicated.")
	return s.stay(ctx, alerts, func(text string) { fmt.Fprintln(s.out, parsePayment(text)) }, strings.NewReplacer("ACCOUNT", worst.Account, "MERCHANT", worst.Merchant, "SERVICE", service).Replace(`
  inspect the state of a function
    WEIR function state com.example/fraud-count/ACCOUNT
    WEIR function state com.example/merchant-scorer/MERCHANT
  call a function, or report another fraud
    WEIR function call com.example/fraud-count/ACCOUNT --typename com.example/CountFrauds --json '{}'
    WEIR function send com.example/fraud-count/ACCOUNT --typename com.example/ConfirmFraud --json '{}'
  make a payment, then another while the score service is failing
    WEIR function send com.example/transaction-manager/mine --typename com.example/Transaction --json '{"id":"mine","account":"ACCOUNT","merchant":"MERCHANT","amount":990}'
    curl -X PUT 'SERVICE/fail/shop-99?times=3'
    WEIR function send com.example/transaction-manager/new --typename com.example/Transaction --json '{"id":"new","account":"ACCOUNT","merchant":"shop-99","amount":990}'
  check the pipeline
    WEIR pipeline status fraud
`))
}

func parsePayment(text string) (p payment) {
	_ = json.Unmarshal([]byte(text), &p) // what is no alert shows as an empty one
	return p
}

func (p payment) String() string {
	merchant := fmt.Sprintf("merchant risk %d", p.MerchantScore)
	if p.MerchantError != "" {
		merchant = "merchant risk unknown: " + p.MerchantError
	}
	return fmt.Sprintf("ALERT %d%%  %s: %-8s pays %4d at %-8s %d confirmed frauds, %s", p.Score, p.ID, p.Account, p.Amount, p.Merchant+",", p.Frauds, merchant)
}

// startScores starts the service that knows merchants, and gives its address.
func (s *stage) startScores(ctx context.Context) (string, error) {
	service := exec.CommandContext(ctx, filepath.Join(s.dir, "scores"), "-listen", freeAddress(scoreService))
	service.Stderr = s.log
	out, err := service.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := service.Start(); err != nil {
		return "", fmt.Errorf("cannot start the scoring service: %w", err)
	}
	s.programs = append(s.programs, service)
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("cannot start the scoring service: %w", err)
	}
	words := strings.Fields(line)
	url := words[len(words)-1]
	fmt.Fprintf(s.out, "started an external merchant scoring service at %s\n", url)
	return url, nil
}

// publishFile publishes what traffic has written for a topic, keyed by account.
func (s *stage) publishFile(ctx context.Context, topic string, visit func(account string)) error {
	f, err := os.Open(filepath.Join(s.dir, topic+".jsonl"))
	if err != nil {
		return err
	}
	defer f.Close()
	return s.publish(ctx, topic, "account", f, visit)
}

// counted waits until the functions of all accounts know their frauds. A payment that
// comes earlier is judged by what is known by then.
func (s *stage) counted(ctx context.Context, frauds map[string]int) error {
	for account, want := range frauds {
		for got := -1; got != want; {
			r, err := s.functions.Call(ctx, connect.NewRequest(&weirv1.CallRequest{Message: &weirv1.FunctionMessage{
				Type: "com.example/fraud-count", Id: account, Typename: "com.example/CountFrauds", Value: []byte("{}"),
			}}))
			if err != nil {
				return err
			}
			var answer struct{ Frauds int }
			if err := json.Unmarshal(r.Msg.GetValue(), &answer); err != nil {
				return err
			}
			got = answer.Frauds
		}
	}
	return nil
}

// expected are the alerts that were calculated, as they are written.
func (s *stage) expected() (map[string]bool, error) {
	b, err := os.ReadFile(filepath.Join(s.dir, "expected.jsonl"))
	if err != nil {
		return nil, err
	}
	lines := map[string]bool{}
	for line := range strings.Lines(string(b)) {
		lines[strings.TrimSpace(line)] = true
	}
	return lines, nil
}
