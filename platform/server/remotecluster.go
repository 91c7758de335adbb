package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/control/cluster"
	"github.com/weirstream/weir/platform/store/blob/bloburl"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	askRetry    = 200 * time.Millisecond
	askedInVain = 5 // attempts, after which a warning is logged
)

// remoteCluster implements clusterAccess for a dedicated worker, which calls the controllers.
type remoteCluster struct {
	*controllerClient
	about cluster.Joined // set by ask, and then constant

	mu        sync.Mutex // guards clusterID
	clusterID string
}

// ask waits for a leader, and learns from it where NATS and the object store are.
func (c *remoteCluster) ask(ctx context.Context) error {
	for tries := 1; ; tries++ {
		about, err := c.About(ctx)
		if err == nil {
			c.about, c.clusterID = about, about.Cluster
			c.options.NATSURL, c.options.NATSDomain = cmp.Or(c.options.NATSURL, about.NATSURL), about.NATSDomain
			c.warnIfSecretsAreDenied(ctx)
			return nil
		}
		if errors.Is(err, cluster.ErrRefused) {
			return err
		}
		if tries == askedInVain {
			c.log().Warn("no controller is reachable yet; retrying", "join", strings.Join(c.options.Join, ","), "error", err)
		}
		if !backoff.Sleep(ctx, askRetry) {
			return fmt.Errorf("no controller at %s responded within %s: %w; check that a server is running and that this is its API address", strings.Join(c.options.Join, ", "), startLimit, err)
		}
	}
}

func (c *remoteCluster) id() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clusterID == "" {
		ctx, cancel := context.WithTimeout(context.Background(), announceLimit)
		defer cancel()
		about, _ := c.About(ctx) // without an ID, the access to the checkpoint log fails and is retried
		c.clusterID = about.Cluster
	}
	return c.clusterID
}

func (c *remoteCluster) claimant() string       { return dirorigin.Digest(c.id()) }
func (c *remoteCluster) exchangeKey() string    { return keyHeader(c.about.ExchangeKey) }
func (c *remoteCluster) leader() cluster.Leader { return c.Client }
func (*remoteCluster) raftAddresses() []string  { return nil }

func (c *remoteCluster) findTopic(ctx context.Context, namespace, name string) (jetstream.Topic, error) {
	return c.lookUpTopic(ctx, namespace, name, c.id)
}

func (c *remoteCluster) ensureTopic(ctx context.Context, namespace, name string, partitions int) (jetstream.Topic, error) {
	return c.createTopic(ctx, namespace, name, partitions, c.id)
}

func (c *remoteCluster) followView(ctx context.Context, r *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
	return c.FollowView(ctx, r, receive)
}

func (c *remoteCluster) openSecret(ctx context.Context, namespace, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, topicLimit)
	defer cancel()
	return c.OpenSecret(ctx, namespace, name)
}

// reachesStore reports whether this process can open the object store of the controllers itself.
func (c *remoteCluster) reachesStore() bool {
	address := c.about.BlobURL
	if bloburl.Remote(address) {
		return true
	}
	dir, ok := strings.CutPrefix(address, folderScheme)
	if !ok {
		return false
	}
	mark, err := os.ReadFile(filepath.Join(dir, markName))
	// The controller could not read the private files of another user, such as root.
	return err == nil && string(mark) == c.about.Cluster && ownsFile(filepath.Join(dir, markName))
}
