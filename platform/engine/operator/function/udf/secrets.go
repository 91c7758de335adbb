package udf

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/engine/operator"
)

// minSecretLine is the length from which a line of a secret is hidden by itself. A guest's output is logged line by line.
const minSecretLine = 8

// FindSecret returns the value of a secret.
type FindSecret func(ctx context.Context, namespace, name string) (string, error)

// Secrets are the values that a function has received in its configuration. The zero value has none.
type Secrets struct {
	values []string
	secrets.Redactor
}

// Expand replaces the references in the strings of a function's JSON configuration. find can be nil.
func (s *Secrets) Expand(ctx context.Context, config json.RawMessage, namespace string, find FindSecret) (json.RawMessage, error) {
	text, names, err := secrets.Qualify(string(config), namespace)
	if err != nil || len(names) == 0 {
		return config, err
	}
	if find == nil {
		return nil, fmt.Errorf("secret %s is not available in this execution mode", names[0])
	}
	text, err = secrets.Expand(text, func(namespace, name string) (string, error) {
		value, err := find(ctx, namespace, name)
		if err != nil {
			return "", err
		}
		if !utf8.ValidString(value) {
			return "", fmt.Errorf("secret %s is not valid UTF-8, which a JSON configuration requires; store it in Base64", name)
		}
		s.add(value)
		for line := range strings.Lines(value) {
			if line = strings.TrimSpace(line); len(line) >= minSecretLine {
				s.add(line)
			}
		}
		quoted, _ := json.Marshal(value) // a string is always valid
		return string(quoted[1 : len(quoted)-1]), nil
	})
	return json.RawMessage(text), err
}

func (s *Secrets) add(value string) {
	if value != "" {
		s.values = append(s.values, value)
		s.Hide(value)
	}
}

func (s *Secrets) redact(why *refusal) {
	why.reason, why.report = s.Text(why.reason), s.Text(why.report)
}

// mask overwrites the values in a recorded call. It keeps their lengths, so that the frames remain valid.
func (s *Secrets) mask(c *operator.RecordedCall) {
	c.Died = s.Text(c.Died)
	for _, value := range s.values {
		stars := bytes.Repeat([]byte{'*'}, len(value))
		overwrite := func(b []byte) { copy(b, bytes.ReplaceAll(b, []byte(value), stars)) }
		overwrite(c.Call)
		overwrite(c.Answer)
		for _, read := range c.Reads {
			overwrite(read.Bytes)
		}
	}
}
