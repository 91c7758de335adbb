// Command traffic generates payments and confirmed frauds for the fraud example, and computes the
// expected alerts independently of the functions.
//
//	go run ./traffic -transactions 5000 -seed 7 DIR
//
// This writes DIR/confirmations.jsonl, DIR/transactions.jsonl and DIR/expected.jsonl. The expected
// alerts assume that all frauds are counted before the transactions arrive.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
)

const (
	merchants       = 50
	perAccount      = 25 // transactions, on average
	suspicious      = 4  // one in this many accounts has confirmed frauds
	maxFrauds       = 5
	typicalAmount   = 220
	alertAbove      = 80
	confirmation    = `{"account":"%s","transaction":"old-%06d"}` + "\n"
	transaction     = `{"id":"%s","account":"%s","merchant":"%s","amount":%d}` + "\n"
	expectedOfAlert = `{"id":"%s","account":"%s","merchant":"%s","amount":%d,"frauds":%d,"merchant_score":%d,"score":%d}` + "\n"
)

func main() {
	n := flag.Int("transactions", 2000, "number of transactions")
	seed := flag.Uint64("seed", 1, "random seed")
	flag.Parse()
	if flag.NArg() != 1 || *n < 1 {
		log.Fatal("usage: traffic [-transactions N] [-seed N] DIR")
	}
	if err := write(flag.Arg(0), rand.New(rand.NewPCG(*seed, 0)), *n); err != nil {
		log.Fatal(err)
	}
}

func write(dir string, r *rand.Rand, transactions int) error {
	var files []*bufio.Writer
	for _, name := range []string{"confirmations.jsonl", "transactions.jsonl", "expected.jsonl"} {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		defer f.Close()
		files = append(files, bufio.NewWriter(f))
	}
	frauds := make([]int, 1+transactions/perAccount) // by account
	for account := range frauds {
		if r.IntN(suspicious) == 0 {
			frauds[account] = 1 + r.IntN(maxFrauds)
		}
		for range frauds[account] {
			fmt.Fprintf(files[0], confirmation, accountName(account), r.IntN(1_000_000))
		}
	}
	for i := range transactions {
		id, account := fmt.Sprintf("tx-%06d", i+1), r.IntN(len(frauds))
		merchant := fmt.Sprintf("shop-%d", 1+r.IntN(merchants))
		amount := 1 + int(typicalAmount*r.ExpFloat64())
		fmt.Fprintf(files[1], transaction, id, accountName(account), merchant, amount)
		risk := int(crc32.ChecksumIEEE([]byte(merchant)) % 101) // the same formula as in the score service
		if s := score(frauds[account], risk, amount); s > alertAbove {
			fmt.Fprintf(files[2], expectedOfAlert, id, accountName(account), merchant, amount, frauds[account], risk, s)
		}
	}
	return errors.Join(files[0].Flush(), files[1].Flush(), files[2].Flush())
}

func accountName(i int) string { return fmt.Sprintf("acct-%d", i+1) }

// score is the logistic function of frauds + risk/25 + amount/250 - 6, in percent, computed with the
// hyperbolic tangent.
func score(frauds, risk, amount int) int {
	points := float64(250*frauds+10*risk+amount-1500) / 250
	return int(math.Floor(50*(1+math.Tanh(points/2)) + 0.5))
}
