package cli

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// allKeys is the canary share that means 100% in the API.
const allKeys = 10_000

// share is a fraction of the keys, such as 5%. Its zero value means no keys.
type share uint32

func (s *share) String() string {
	if *s == 0 {
		return ""
	}
	return shareOf(uint32(*s))
}

func (s *share) Type() string { return "SHARE" }

func (s *share) Set(text string) error {
	number, percent := strings.CutSuffix(text, "%")
	f, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	n := math.Round(f * allKeys / 100)
	if err != nil || !percent || !(n >= 1 && n < allKeys) {
		return fmt.Errorf("invalid key percentage %q; use a value from 0.01%% to 99.99%%, such as 5%%", text)
	}
	*s = share(n)
	return nil
}

func shareOf(keys uint32) string {
	return strconv.FormatFloat(float64(keys)*100/allKeys, 'f', -1, 64) + "%"
}

// canaryLine describes which keys run the newest code. It is empty if all keys do.
func canaryLine(c *weirv1.Canary) string {
	if c == nil {
		return ""
	}
	return fmt.Sprintf("%s of the keys since %s; the other keys run revision %d", shareOf(c.GetShare()), moment(c.GetSince()), c.GetOthers())
}

// canaryTable compares the two versions of each function that has a canary. It returns nil if there are none.
func canaryTable(operators []*weirv1.OperatorStatus) *table {
	var t *table
	for _, o := range operators {
		if o.GetCanary() == nil || o.GetOthers() == nil {
			continue
		}
		if t == nil {
			t = newTable("FUNCTION", "VERSION", ">RECORDS", ">DEAD", ">TIME/RECORD")
		}
		t.row(codeRow(o.GetOperator(), "canary", o.GetCanary())...)
		t.row(codeRow("", "baseline", o.GetOthers())...)
	}
	return t
}

func codeRow(name, code string, n *weirv1.CodeNumbers) []string {
	each := "-"
	if n.GetRecords() > 0 {
		each = span(time.Duration(n.GetNanos() / n.GetRecords()))
	}
	return []string{name, code, count(n.GetRecords()), count(n.GetDeadLetters()), each}
}
