package mysql

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/record/collation"
)

func TestCollationKeysCompareAsTheServerDoes(t *testing.T) {
	s, random := mysqltest.Shared(t), rand.New(rand.NewPCG(1, 2))
	const latin = "aAáÅäeEsSßæüy1_-   \t\x00\u00a0"
	const basic = latin + "\u0301ıİσςЕёあアｱ中文한ﬃﷺ"
	const all, count = basic + "😀😁𠀀", 200
	newest := "utf8mb4_0900_ai_ci"
	if s.Maria() {
		newest = "utf8mb4_uca1400_ai_ci"
	}
	const contracting = "เแกขи\u0306йl·\u0dd9\u0dcf\u0dca "
	for _, c := range [][2]string{{"utf8mb4_bin", "aA é😀  \t\x00\x01"}, {"ascii_bin", "aA  \t"}, {newest, contracting}, {"utf8mb4_unicode_520_ci", contracting},
		{"ascii_general_ci", "aAzZ_` \t"}, {collation.Latin1, latin}, {"utf8mb3_general_ci", basic}, {"utf8mb3_unicode_ci", basic},
		{"utf8mb4_general_ci", all}, {"utf8mb4_unicode_ci", all}, {"utf8mb4_unicode_520_ci", all}, {newest, all}} {
		order, err := collation.Find(collation.OfMySQL(collation.Describe(c[0])))
		if err != nil {
			t.Fatal(err)
		}
		alphabet, words, values := []rune(c[1]), make([]string, count), make([]string, count)
		for i := range words {
			for range random.IntN(4) {
				words[i] += string(alphabet[random.IntN(len(alphabet))])
			}
			values[i] = fmt.Sprintf("(%d, _utf8mb4 x'%x')", i, words[i])
		}
		name := s.Table(t, "id int PRIMARY KEY, s varchar(9) COLLATE "+c[0])
		s.Exec(t, "INSERT INTO "+name+" VALUES "+strings.Join(values, ", "))
		for i, want := range s.Rows(t, "SELECT STRCMP(a.s, b.s) FROM "+name+" a, "+name+" b ORDER BY a.id, b.id") {
			a, b := words[i/count], words[i%count]
			if got := bytes.Compare(order.AppendKey(nil, a), order.AppendKey(nil, b)); fmt.Sprint(got) != want {
				t.Errorf("%s: comparing %+q with %+q returns %d, want %s", c[0], a, b, got, want)
				break
			}
		}
	}
}
