package tables_test

import (
	"strings"
	"time"
)

func (u *user) expect(got, want string) {
	u.t.Helper()
	if !strings.Contains(got, want) {
		u.t.Fatalf("got %s\nwant %q", got, want)
	}
}

// awaitCSV repeats a query until its output contains a text.
func (u *user) awaitCSV(query, want string) {
	u.t.Helper()
	got := ""
	for deadline := time.Now().Add(time.Minute); !strings.Contains(got, want) && time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		got = u.weir("sql", "-o", "csv", "-e", query)
	}
	u.expect(got, want)
}
