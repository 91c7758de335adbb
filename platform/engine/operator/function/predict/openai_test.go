package predict

import (
	"strings"
	"testing"
)

func TestOnlyFinishedCompletionsArePredictions(t *testing.T) {
	for choice, want := range map[string]string{
		`"message":{"content":"ok","refusal":null,"tool_calls":[]},"finish_reason":"stop"`: "ok",
		`"message":{"content":"cut"},"finish_reason":"length"`:                             "cut",
		`"message":{"content":"part"},"finish_reason":"error"`:                             `finish_reason is "error"`,
		`"message":{"content":"part"},"finish_reason":"content_filter"`:                    "content filter",
		`"message":{"content":"","refusal":"no"},"finish_reason":"stop"`:                   `refused the request: "no"`,
		`"message":{"content":"","tool_calls":[{}]}`:                                       "tool calls",
		`"message":{"content":""},"finish_reason":"length"`:                                "before it produced any output",
		`"message":{"content":5}`:                                                          "invalid response",
	} {
		got, err := decodeResponse(Completion, []byte(`{"choices":[{`+choice+`}]}`), false)
		if err == nil && string(got) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q, %v; want %s", choice, got, err, want)
		}
	}
}

func TestATruncatedCompletionCanBeAnError(t *testing.T) {
	for reason, fails := range map[string]bool{"length": true, "MAX_TOKENS": true, "stop": false} {
		_, err := decodeResponse(Completion, []byte(`{"choices":[{"message":{"content":"cut"},"finish_reason":"`+reason+`"}]}`), true)
		if (err != nil) != fails {
			t.Errorf("%s: got the error %v", reason, err)
		}
	}
}
