package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// topicLimit bounds the search for a topic at the controllers.
const topicLimit = 10 * time.Second

// controllerClient calls the leading controller over the network. The session of a worker keeps it pointed at the leader.
type controllerClient struct {
	*node
	*cluster.Client
	http    *http.Client // sends the secret with every request
	secret  func() string
	reaches reaches
}

// newControllerClient requires that the node's trust is open.
func newControllerClient(n *node, secret func() string) *controllerClient {
	client := &http.Client{Transport: &shown{secret: secret, next: localuser.Transport{Next: n.transport()}}}
	return &controllerClient{node: n, Client: cluster.NewClient(client, n.controllerURLs()...), http: client, secret: secret}
}

// dialControllers returns the client of a process that joins with --join and its token.
func (n *node) dialControllers() (*controllerClient, error) {
	if err := n.openTrust(); err != nil {
		return nil, err
	}
	return newControllerClient(n, func() string { return n.options.Token }), nil
}

// shown sends a secret with every request.
type shown struct {
	secret func() string
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (b *shown) RoundTrip(r *http.Request) (*http.Response, error) {
	if secret := b.secret(); secret != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", auth.Bearer(secret))
	}
	return b.next.RoundTrip(r)
}

// lookUpTopic returns a topic whose streams belong to the cluster with the ID that owner returns.
func (c *controllerClient) lookUpTopic(ctx context.Context, namespace, name string, owner func() string) (jetstream.Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	t, err := c.FindTopic(ctx, namespace, name)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return jetstream.Topic{}, topicNotFound(namespace, name)
	case err != nil:
		return jetstream.Topic{}, fmt.Errorf("cannot look up topic %s: %w", name, err)
	}
	topic := topics.Convert(t)
	topic.Owner = owner()
	return topic, nil
}

// createTopic is like lookUpTopic, but creates a missing topic.
func (c *controllerClient) createTopic(ctx context.Context, namespace, name string, partitions int, owner func() string) (jetstream.Topic, error) {
	bounded, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	if _, err := c.EnsureTopic(bounded, namespace, name, partitions); errors.Is(err, cluster.ErrRefused) {
		return jetstream.Topic{}, connector.InvalidConfig(err)
	} else if err != nil {
		return jetstream.Topic{}, err
	}
	return c.lookUpTopic(ctx, namespace, name, owner)
}

func (c *controllerClient) topicWriters(ctx context.Context, request source.WritersRequest) (out source.Writers, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return out, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.URL()+writersPath, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := c.http.Do(r)
	if err != nil {
		return out, err
	}
	defer response.Body.Close()
	switch body, err = io.ReadAll(io.LimitReader(response.Body, maxLookBytes)); {
	case err != nil:
	case response.StatusCode != http.StatusOK:
		err = fmt.Errorf("request the writers of topic %s: %s", request.Topic, bytes.TrimSpace(body))
	default:
		err = json.Unmarshal(body, &out)
	}
	return out, err
}

// reachKept is how long a worker caches the namespace limits that it received from the controllers.
const reachKept = 10 * time.Second

// reaches caches the limits that a worker without a catalog has requested.
type reaches struct {
	mu    sync.Mutex // guards what follows
	known map[connector.Caller]known
}

type known struct {
	limits *allowlist.Limits
	until  time.Time
}

func (c *controllerClient) namespaceLimits(ctx context.Context, who connector.Caller) (*allowlist.Limits, error) {
	c.reaches.mu.Lock()
	defer c.reaches.mu.Unlock()
	if k, ok := c.reaches.known[who]; ok && time.Now().Before(k.until) {
		return k.limits, nil
	}
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	r, err := c.FindReach(ctx, who.Namespace, who.PipelineUID)
	if err != nil {
		return nil, fmt.Errorf("cannot look up the limits of the namespace: %w", err)
	}
	l, err := allowlist.Parse(r.GetNamespace(), r.GetHosts(), r.GetFolders())
	if err != nil {
		return nil, err
	}
	now := time.Now()
	for w, k := range c.reaches.known { // mostly entries of deleted pipelines
		if now.After(k.until) {
			delete(c.reaches.known, w)
		}
	}
	if c.reaches.known == nil {
		c.reaches.known = map[connector.Caller]known{}
	}
	c.reaches.known[who] = known{l, now.Add(reachKept)}
	return l, nil
}
