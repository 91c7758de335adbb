package embednats

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

const (
	// maxOwnedConsumers is the most consumers of one owner on a stream, even if the stream allows many more.
	maxOwnedConsumers = 1000
	lookupTimeout     = 5 * time.Second
)

// consumerDirectory looks up consumers and their owners in JetStream.
type consumerDirectory struct {
	conn *nats.Conn
	// quotaLocks has a *sync.Mutex per owner, so that its connections cannot all pass the check with the same count.
	quotaLocks *sync.Map
}

func (d consumerDirectory) request(subject string, body []byte, response any) error {
	m, err := d.conn.Request(subject, body, lookupTimeout)
	if err != nil {
		return err
	}
	return json.Unmarshal(m.Data, response)
}

// info returns nil for a consumer that does not exist.
func (d consumerDirectory) info(id consumerID) (*server.ConsumerInfo, error) {
	var r server.JSApiConsumerInfoResponse
	err := d.request(fmt.Sprintf(server.JSApiConsumerInfoT, id.stream, id.name), nil, &r)
	if err == nil && r.Error != nil && r.Error.Code >= 500 {
		err = r.Error
	}
	if err != nil || r.ConsumerInfo == nil || r.Config == nil {
		return nil, err
	}
	return r.ConsumerInfo, nil
}

// owner returns an empty string for a consumer that does not exist or has no owner.
func (d consumerDirectory) owner(stream, consumer string) (string, error) {
	c, err := d.info(consumerID{stream, consumer})
	return ownerOf(c), err
}

func ownerOf(c *server.ConsumerInfo) string {
	if c == nil || c.Config == nil {
		return ""
	}
	return c.Config.Metadata[ownerKey]
}

// checkQuota returns errNotPermitted if an owner has as many consumers as the stream has left for others.
func (d consumerDirectory) checkQuota(stream, owner string) error {
	lock, _ := d.quotaLocks.LoadOrStore(owner, new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	var r server.JSApiStreamInfoResponse
	if err := d.request(fmt.Sprintf(server.JSApiStreamInfoT, stream), nil, &r); err != nil || r.StreamInfo == nil {
		return err // without a stream, the creation fails too
	}
	limit := r.Config.MaxConsumers
	if limit <= 0 {
		limit = server.JSDefaultMaxConsumersPerStream
	}
	quota := max(min(limit-r.State.Consumers, maxOwnedConsumers), 1)
	if r.State.Consumers < quota {
		return nil
	}
	owned, err := d.count(stream, owner)
	if err == nil && owned >= quota {
		err = fmt.Errorf("%w for another consumer on stream %s: this token has %d, which is its share; delete the unused ones", errNotPermitted, stream, owned)
	}
	return err
}

func (d consumerDirectory) count(stream, owner string) (owned int, _ error) {
	for offset := 0; ; {
		var r server.JSApiConsumerListResponse
		if err := d.request(fmt.Sprintf(server.JSApiConsumerListT, stream), fmt.Appendf(nil, `{"offset":%d}`, offset), &r); err != nil {
			return 0, err
		}
		if r.Error != nil {
			return 0, r.Error
		}
		for _, c := range r.Consumers {
			if ownerOf(c) == owner {
				owned++
			}
		}
		if offset += r.Limit; offset >= r.Total || r.Limit == 0 {
			return owned, nil
		}
	}
}
