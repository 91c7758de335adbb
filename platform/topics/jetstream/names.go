package jetstream

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

const (
	maxNameBytes = 63
	inboxName    = "_INBOX"
)

var namePattern = lazyregexp.New(`^\w[\w-]*(\.[\w-]+)*$`)

// CheckName validates the name of a topic. The name starts the topic's public subject, which must not overlap the subjects
// of NATS or Weir: the topic would store their messages.
func CheckName(name string) error {
	first, _, dotted := strings.Cut(name, ".")
	switch {
	case len(name) > maxNameBytes || !namePattern.MatchString(name):
		return fmt.Errorf("invalid topic name %q: use at most %d letters, digits, _, - and single dots between them, and do not start with -", name, maxNameBytes)
	case name == inboxName:
		return fmt.Errorf("topic name %q is reserved by NATS; choose another name", name)
	case dotted && (first == "weir" || first[0] == '_'):
		return fmt.Errorf(`topic name %q is reserved: a name with dots must not start with "_" or "weir."`, name)
	}
	return nil
}

func checkNamespace(name string) error {
	switch {
	case name == inboxName:
		return fmt.Errorf("namespace name %q is reserved by NATS; choose another name", name)
	case strings.Contains(name, ".") || CheckName(name) != nil:
		return fmt.Errorf("invalid namespace name %q: use at most %d letters, digits, _ and -, and do not start with -", name, maxNameBytes)
	}
	return nil
}

// nameToken returns the name of a topic for a stream name or a subject token, which cannot contain dots.
func nameToken(name string) string { return strings.ReplaceAll(name, ".", "~") }
