package all

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/record/connector"
)

// DescribeTimeout bounds the inference of one table's columns.
const DescribeTimeout = 15 * time.Second

// Describe infers the columns of a source on behalf of a namespace. The options are as the user wrote them.
func Describe(ctx context.Context, env Environment, namespace, kind string, options json.RawMessage) (d connector.Description, err error) {
	s, err := Source(kind)
	if err != nil || s.Describe == nil {
		return d, err
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace, Once: true}), DescribeTimeout)
	defer cancel()
	if options, err = qualifySecrets(s.Spec, options, namespace); err != nil {
		return d, err
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return d, err
	}
	v, err := s.Spec.Read(options)
	if err != nil {
		return d, err
	}
	return s.Describe(ctx, env.env(ctx), v)
}

// LogKey returns a string that is equal for sources that can share a connection to a database's log, or an empty one.
// Its first line identifies the log, regardless of how the source connects to it.
func LogKey(kind string, options json.RawMessage) string {
	s, err := Source(kind)
	if err != nil || s.LogKey == nil {
		return ""
	}
	v, err := s.Spec.Read(options)
	if err != nil || s.LogKey(v) == "" {
		return ""
	}
	return kind + " " + s.LogKey(v)
}

// Subscription returns the broker subscription that the options of a source name, or the zero value.
func Subscription(kind string, options json.RawMessage) connector.Subscription {
	s, err := Source(kind)
	if err != nil {
		return connector.Subscription{}
	}
	v, err := s.Spec.Read(options)
	if err != nil {
		return connector.Subscription{}
	}
	traits, _ := s.About(v, nil) // the subscription does not depend on the columns
	return traits.Subscription
}

// qualifySecrets binds the secrets that options reference to a namespace.
func qualifySecrets(spec connector.Spec, options json.RawMessage, namespace string) (json.RawMessage, error) {
	given := map[string]any{}
	if err := json.Unmarshal(options, &given); err != nil {
		return nil, err
	}
	for name, v := range given {
		text, _ := v.(string)
		if !secrets.HasRef(text) {
			continue
		}
		if f, _ := spec.Field(name); f != nil && f.Public {
			return nil, fmt.Errorf("option %q cannot reference a secret because its value is visible in stored source positions and in status output", name)
		}
		qualified, _, err := secrets.Qualify(text, namespace)
		if err != nil {
			return nil, fmt.Errorf("option %q: %w", name, err)
		}
		given[name] = qualified
	}
	return json.Marshal(given)
}
