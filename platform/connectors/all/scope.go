package all

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// This file resolves and authorizes every name that a connector uses: hosts, files, topics and secrets. It does so
// when the name is used, so the rules also cover nested connectors and names that come from other systems.

// limits returns the limits of the namespace on whose behalf ctx opens a connector. Nil allows everything.
func (env Environment) limits(ctx context.Context) (*allowlist.Limits, error) {
	if env.Reach == nil {
		return nil, nil
	}
	return env.Reach(ctx)
}

// env returns the environment of one connector. Limits are read on every use, so that changes apply immediately.
func (env Environment) env(ctx context.Context) connector.Env {
	e := connector.Env{Log: env.Log, Dial: new(net.Dialer).DialContext, Proxy: http.ProxyFromEnvironment, Alone: env.Alone, Stdin: env.Stdin, Stdout: env.Stdout}
	e.Memory = memory.FromContext(ctx)
	e.Ours = topic.Cluster{NATS: env.NATS, Find: env.topic, Ensure: env.ensureTopic}
	if e.Log == nil {
		e.Log = slog.New(slog.DiscardHandler)
	}
	if env.Reach == nil {
		return e
	}
	e.Dial = func(dialing context.Context, network, address string) (net.Conn, error) {
		l, err := env.Reach(ctx)
		if err != nil {
			return nil, err
		}
		return l.Dial(dialing, network, address)
	}
	e.Proxy = func(r *http.Request) (*url.URL, error) {
		if l, err := env.Reach(ctx); err != nil || l.HostsLimited() { // a proxy would bypass the limit
			return nil, err
		}
		return http.ProxyFromEnvironment(r)
	}
	e.Files.Authorize = func(path string) (connector.Location, error) {
		l, err := env.Reach(ctx)
		if err != nil {
			return connector.Location{}, err
		}
		return l.File(path)
	}
	l, err := env.Reach(ctx)
	e.Guest = err != nil || l.DeniesServerCredentials()
	return e
}

// topic looks up a topic. An unqualified name refers to the caller's namespace.
func (env Environment) topic(ctx context.Context, name string) (jetstream.Topic, error) {
	l, err := env.limits(ctx)
	if err != nil {
		return jetstream.Topic{}, err
	}
	namespace := env.Namespace
	if qualifier, rest, ok := strings.Cut(name, "/"); ok {
		namespace, name = qualifier, rest
	} else if l.Namespace() != "" {
		namespace = l.Namespace()
	}
	if err := l.Topic(namespace, name); err != nil {
		return jetstream.Topic{}, err
	}
	t, err := env.Topic(ctx, namespace, name)
	if err != nil {
		return t, fmt.Errorf("cannot look up topic %s: %w", name, err)
	}
	return t, nil
}

// ensureTopic is like topic, but creates a missing topic.
func (env Environment) ensureTopic(ctx context.Context, name string, partitions int) (jetstream.Topic, error) {
	if env.EnsureTopic != nil {
		env.Topic = func(ctx context.Context, namespace, name string) (jetstream.Topic, error) {
			return env.EnsureTopic(ctx, namespace, name, partitions)
		}
	}
	return env.topic(ctx, name)
}

// secret returns the value of a secret.
func (env Environment) secret(ctx context.Context, namespace, name string) (string, error) {
	if env.Secret == nil {
		return "", fmt.Errorf("cannot read secret %s: secrets are only available on a server; omit the option, or apply the pipeline to a server", name)
	}
	l, err := env.limits(ctx)
	if err == nil {
		err = l.Secret(namespace, name)
	}
	if err != nil {
		return "", err
	}
	return env.Secret(ctx, namespace, name)
}

// views returns access to the materialized views of the namespace on whose behalf owner opens a connector.
func (env Environment) views(owner context.Context) viewsource.Server {
	return func(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
		l, err := env.limits(context.WithoutCancel(owner))
		if err != nil {
			return err
		}
		r.Namespace = cmp.Or(l.Namespace(), env.Namespace)
		return env.FollowView(ctx, r, receive)
	}
}
