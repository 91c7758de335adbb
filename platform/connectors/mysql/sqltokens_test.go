package mysql

import (
	"slices"
	"testing"
)

func TestOnlyMariaDBExecutesItsComments(t *testing.T) {
	const sql = "/* it's */ ALTER TABLE `/*M!` COMMENT '/*M!' -- '\n /*M!100100 , DROP a */ /*!50100 , DROP b */"
	for maria, rest := range map[bool]string{true: ", DROP a, DROP b", false: ", DROP b"} {
		if got := tokenize(executedText(sql, maria)); !slices.Equal(got, tokenize("ALTER TABLE `/*M!` COMMENT '/*M!'"+rest)) {
			t.Errorf("MariaDB %t: got %v", maria, got)
		}
	}
}
