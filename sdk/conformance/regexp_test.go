package conformance_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/local"
)

// The second text has more matches than the host returns, so the sandbox searches it.
func TestGoSearchesOnTheHostAndInTheSandbox(t *testing.T) {
	path := filepath.Join(t.TempDir(), "mask.sql")
	write(t, path, fmt.Appendf(nil, `CREATE FUNCTION mask(text STRING) RETURNS STRING LANGUAGE WASM AS '%s#mask';
SELECT mask(REPEAT('Émile@shop, ', n)) AS masked FROM (VALUES (0), (2), (100)) AS t(n);`, languages[0].module(t)))
	var got, want strings.Builder
	err := local.Run(t.Context(), local.Options{Pipeline: path, Write: func(_ string, line []byte) error {
		got.WriteString(strings.TrimSpace(string(line)))
		return nil
	}})
	for _, n := range []int{0, 2, 100} {
		want.WriteString(`{"masked":"` + strings.Repeat("É…@shop, ", n) + `"}`)
	}
	if err != nil || got.String() != want.String() {
		t.Errorf("got %s, %v\nwant %s", &got, err, &want)
	}
}
