package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/rpcretry"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// LeaderHeader names the leader's URL in the refusal of a controller that does not lead.
const LeaderHeader = "Weir-Leader"

// insistEvery is how often controllers are asked of which none leads.
const insistEvery = 50 * time.Millisecond

// Client is a Leader over the network. It knows several controllers and asks the
// one that leads.
type Client struct {
	http *http.Client

	mu    sync.Mutex // guards what follows
	urls  []string   // every controller that it has heard of; the first is asked first
	stubs map[string]weirv1connect.ClusterServiceClient
}

// NewClient makes a client that begins with these controllers' URLs.
func NewClient(h *http.Client, urls ...string) *Client {
	c := &Client{http: h, stubs: map[string]weirv1connect.ClusterServiceClient{}}
	for _, u := range urls {
		c.urls = append(c.urls, strings.TrimRight(u, "/"))
	}
	return c
}

// URL is that of the controller that is asked first.
func (c *Client) URL() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.urls[0]
}

// Failed says that no controller answers at a URL: another is asked first from now on.
func (c *Client) Failed(url string) { c.prefer(url, "") }

// first gives the controller to ask, and how many there are.
func (c *Client) first() (string, weirv1connect.ClusterServiceClient, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	url := c.urls[0]
	stub := c.stubs[url]
	if stub == nil {
		stub = weirv1connect.NewClusterServiceClient(c.http, url)
		c.stubs[url] = stub
	}
	return url, stub, len(c.urls)
}

// prefer puts a controller first; leader may be empty or the one that failed.
func (c *Client) prefer(failed, leader string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.urls) > 1 && c.urls[0] == failed {
		c.urls = append(c.urls[1:], failed)
	}
	if leader != "" && leader != failed {
		c.urls = append([]string{leader}, slices.DeleteFunc(c.urls, func(u string) bool { return u == leader })...)
	}
}

func (c *Client) learn(urls []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range urls {
		if u != "" && !slices.Contains(c.urls, u) {
			c.urls = append(c.urls, u)
		}
	}
}

// ask calls controllers one after the other until one that leads answers.
func (c *Client) ask(ctx context.Context, call func(weirv1connect.ClusterServiceClient) error) error {
	_, _, count := c.first()
	var err error
	for range count + 1 {
		url, stub, _ := c.first()
		if err = call(stub); err == nil {
			return nil
		}
		err = c.understand(url, err)
		if !errors.Is(err, ErrNotLeader) && connect.CodeOf(err) != connect.CodeUnavailable || ctx.Err() != nil {
			return err
		}
	}
	return err
}

// insist asks until one that leads answers, for as long as a change of leader may take. It is
// for calls that may be made twice.
func (c *Client) insist(ctx context.Context, call func(weirv1connect.ClusterServiceClient) error) error {
	retry := backoff.Policy{Initial: insistEvery, Max: insistEvery, Timeout: rpcretry.Limit}.Start()
	for {
		err := c.ask(ctx, call)
		if !errors.Is(err, ErrNotLeader) && connect.CodeOf(err) != connect.CodeUnavailable || !retry.Wait(ctx) {
			return err
		}
	}
}

// understand makes of a refusal what it means, and turns to another controller if it names one.
func (c *Client) understand(url string, err error) error {
	var refusal *connect.Error
	if !errors.As(err, &refusal) {
		c.prefer(url, "")
		return err
	}
	switch refusal.Code() {
	case connect.CodeFailedPrecondition:
		if leader, ok := refusal.Meta()[LeaderHeader]; ok {
			c.prefer(url, strings.Join(leader, ""))
			return fmt.Errorf("%w: %s", ErrNotLeader, url)
		}
	case connect.CodeNotFound:
		return fmt.Errorf("%w: %s", ErrUnknownWorker, refusal.Message())
	case connect.CodeAborted:
		return fmt.Errorf("%w: %s", ErrNotConnected, refusal.Message())
	case connect.CodeAlreadyExists:
		return errors.New(refusal.Message())
	case connect.CodePermissionDenied, connect.CodeUnauthenticated:
		return fmt.Errorf("%w: %s: %w", ErrRefused, url, refusal) // with the hint that the server gave
	case connect.CodeInvalidArgument, connect.CodeUnimplemented:
		return fmt.Errorf("%w: %s: %s", ErrRefused, url, refusal.Message())
	case connect.CodeUnavailable, connect.CodeDeadlineExceeded:
		c.prefer(url, "")
	}
	return err
}

// About tells what a process has to know before it joins.
func (c *Client) About(ctx context.Context) (out Joined, err error) {
	err = c.ask(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.About(ctx, connect.NewRequest(&weirv1.AboutRequest{}))
		if err != nil {
			return err
		}
		if newest := r.Msg.GetNewestProtocol(); newest < OldestProtocol {
			return fmt.Errorf("%w: the controllers (version %s) use protocol %d, but this worker supports %d to %d; upgrade the controllers first",
				ErrRefused, r.Msg.GetVersion(), newest, OldestProtocol, Protocol)
		}
		if oldest := r.Msg.GetOldestProtocol(); oldest > Protocol {
			return fmt.Errorf("%w: the controllers (version %s) support protocols %d to %d, but this worker supports at most %d; upgrade this worker",
				ErrRefused, r.Msg.GetVersion(), oldest, r.Msg.GetNewestProtocol(), Protocol)
		}
		out = Joined{Protocol: min(Protocol, int(r.Msg.GetNewestProtocol())), Cluster: r.Msg.GetClusterId(), Controllers: r.Msg.GetControllers(), NATSURL: r.Msg.GetNatsUrl(), NATSDomain: r.Msg.GetNatsDomain(), BlobURL: r.Msg.GetBlobUrl(), Strict: r.Msg.GetStrict(), ExchangeKey: r.Msg.GetExchangeKey()}
		return nil
	})
	if err == nil {
		c.learn(out.Controllers)
	}
	return out, err
}

// Join enters a worker.
func (c *Client) Join(ctx context.Context, j Joining) (out Joined, err error) {
	if out, err = c.About(ctx); err != nil {
		return out, err
	}
	err = c.ask(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.Join(ctx, connect.NewRequest(&weirv1.JoinRequest{
			Id: j.ID, Address: j.Address, Node: j.Node, Slots: uint32(j.Slots), Version: j.Version, Protocol: uint32(out.Protocol), Level: uint32(j.Level),
		}))
		if err == nil {
			out.Epoch = r.Msg.GetEpoch()
		}
		return err
	})
	return out, err
}

// Report sends a report to the leader that is followed.
func (c *Client) Report(ctx context.Context, r Report) (Reply, error) {
	m, err := reportMessage(r)
	if err != nil {
		return Reply{}, err
	}
	url, stub, _ := c.first()
	response, err := stub.Report(ctx, connect.NewRequest(m))
	if err != nil {
		return Reply{}, c.understand(url, err)
	}
	return Reply{Sources: sourcesOf(response.Msg.GetSources()), Paused: response.Msg.GetPaused()}, nil
}

// Drain implements Leader.
func (c *Client) Drain(ctx context.Context, epoch uint64) (jobs int, err error) {
	err = c.insist(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.Drain(ctx, connect.NewRequest(&weirv1.DrainRequest{Epoch: epoch}))
		if err == nil {
			jobs = int(r.Msg.GetJobs())
		}
		return err
	})
	return jobs, err
}

// Leave ends the registration.
func (c *Client) Leave(ctx context.Context, epoch uint64, reason string) error {
	return c.insist(ctx, func(s weirv1connect.ClusterServiceClient) error {
		_, err := s.Leave(ctx, connect.NewRequest(&weirv1.LeaveRequest{Epoch: epoch, Reason: reason}))
		return err
	})
}

// Announce enters a controller's addresses.
func (c *Client) Announce(ctx context.Context, n catalog.PutNode) error {
	return c.ask(ctx, func(s weirv1connect.ClusterServiceClient) error {
		_, err := s.Announce(ctx, connect.NewRequest(&weirv1.AnnounceRequest{Id: n.ID, RaftAddress: n.RaftAddress, HttpAddress: n.HTTPAddress, Version: n.Version, Level: catalog.Format}))
		return err
	})
}

// FindTopic looks a topic up; catalog.ErrNotFound if there is none.
func (c *Client) FindTopic(ctx context.Context, namespace, name string) (*catalog.Topic, error) {
	return c.EnsureTopic(ctx, namespace, name, 0)
}

// EnsureTopic is like FindTopic, but creates a missing topic unless partitions is 0. It returns ErrRefused if that is not allowed.
func (c *Client) EnsureTopic(ctx context.Context, namespace, name string, partitions int) (*catalog.Topic, error) {
	t := &catalog.Topic{}
	err := c.insist(ctx, func(s weirv1connect.ClusterServiceClient) error {
		r, err := s.FindTopic(ctx, connect.NewRequest(&weirv1.FindTopicRequest{Namespace: namespace, Name: name, CreatePartitions: uint32(partitions)}))
		if err != nil {
			return err
		}
		return json.Unmarshal(r.Msg.GetTopic(), t)
	})
	if errors.Is(err, ErrUnknownWorker) { // the code of what is not there
		return nil, fmt.Errorf("topic %s in namespace %s: %w", name, namespace, catalog.ErrNotFound)
	}
	return t, err
}
