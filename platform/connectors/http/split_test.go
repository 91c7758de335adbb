package http

import (
	"fmt"
	"testing"
)

func TestAnInvalidItemOfAResponseCostsOnlyItself(t *testing.T) {
	for body, want := range map[string]string{
		`[{"id":1},{"id":NaN},{"id":3}]`: `[{"id":1} {"id":NaN} {"id":3}]`,
		`[{"id":1},{"id"`:                `[[{"id":1},{"id"]`,
		`[]`:                             `[]`,
	} {
		if got := fmt.Sprintf("%s", (&poller{asker: &asker{}}).split([]byte(body))); got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}
