package http

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestInvalidHeadersAreRejectedBeforeAnyRequest(t *testing.T) {
	for options, field := range map[string]string{
		`"headers.X-Key":"hidden\r\nX-Other: 1"`: "headers.X-Key",
		`"headers.X-Key":"hidden\u0000"`:         "headers.X-Key",
		`"headers.X Key":"hidden"`:               "headers.X Key",
		`"token":"hidden\n"`:                     "token",
		`"headers.X-Key":"a\tb é"`:               "",
	} {
		v, err := spec.Read(json.RawMessage(`{"url":"http://example.invalid/",` + options + `}`))
		if err != nil {
			t.Fatal(err)
		}
		_, sinkErr := about(v, nil)
		_, _, sourceErr := openReading(spec, connector.Env{}, v)
		for _, err := range []error{sinkErr, sourceErr} {
			got := &connector.FieldError{}
			if errors.As(err, &got) != (err != nil) || got.Field != field || strings.Contains(got.Reason, "hidden") {
				t.Errorf("%s: got %v, want an error in option %q", options, err, field)
			}
		}
	}
}
