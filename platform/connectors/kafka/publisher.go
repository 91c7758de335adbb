package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/platform/record/connector"
)

// publisher rolls committed transactions forward, each as one Kafka transaction.
//
// A writer's transactional ID never changes. A publisher first claims that ID, which makes the brokers end any transaction that a
// predecessor left open and fence that predecessor. Each transaction commits the checkpoint ID as an offset of the consumer group with the
// same name. This is the mark. It is visible if and only if the records are, so it shows whether they were published, regardless of which
// process published them.
//
// Brokers expire the offsets of unused groups, by default after a week. A transaction therefore records whether a mark existed when it was
// prepared. If that mark is gone, the transaction's outcome is unknown, and the user decides.
type publisher struct {
	*Sink
	compressor kgo.Compressor // nil if nothing is compressed

	mu       sync.Mutex
	producer *producer             // of the writer whose output was published last, or nil
	epochs   map[writerPlace]int32 // the leader epochs in which the writers' records were last found

	marks sync.Map // name -> when its mark was last seen
}

// txnMeta records the state at the time when a transaction was prepared.
type txnMeta struct {
	Marked bool  `json:"marked,omitempty"` // a mark existed
	Unix   int64 `json:"unix"`             // when the transaction was prepared
}

const (
	// markSeen is how long a mark that was seen is not checked again.
	markSeen = time.Hour
	// markLife is how long a mark is assumed to be retained. Kafka's default is a week.
	markLife = 12 * time.Hour
	noMark   = -1
)

func (p *publisher) name(id connector.WriterID) string { return p.cfg.Prefix + id.String() }

// prepare returns the metadata that publish requires if it finds no mark.
func (p *publisher) prepare(ctx context.Context, id connector.WriterID) (txnMeta, error) {
	name, now := p.name(id), time.Now()
	m := txnMeta{Unix: now.Unix()}
	if seen, ok := p.marks.Load(name); ok && now.Sub(seen.(time.Time)) < markSeen {
		m.Marked = true
		return m, nil
	}
	mark, err := p.client.mark(ctx, name)
	if m.Marked = mark != noMark; m.Marked {
		p.marks.Store(name, now)
	}
	return m, err
}

// mark returns the ID of the last checkpoint that was published under a name. It is stored for each topic of a transaction.
func (c *client) mark(ctx context.Context, name string) (int64, error) {
	offsets, err := c.groupOffsets(ctx, name)
	return newestMark(offsets), err
}

func newestMark(offsets kadm.OffsetResponses) int64 {
	mark := int64(noMark)
	offsets.Each(func(o kadm.OffsetResponse) { mark = max(mark, o.At) })
	return mark
}

func (c *client) groupOffsets(ctx context.Context, name string) (offsets kadm.OffsetResponses, err error) {
	err = c.ask(ctx, func(ctx context.Context) (err error) {
		offsets, err = c.admin.FetchOffsets(kadm.RequireStable(ctx), name) // waits while a transaction is ending
		offsets.Each(func(o kadm.OffsetResponse) { err = errors.Join(err, o.Err) })
		return err
	})
	return offsets, err
}

func (p *publisher) publish(ctx context.Context, t connector.Transaction) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := p.name(t.Writer)
	previous := p.producer
	if previous != nil && previous.name != name {
		previous = nil
	}
	pr, err := p.begin(ctx, name, previous, t.Previous)
	if p.producer = pr; err != nil {
		return err
	}
	if pr.marked >= int64(t.Checkpoint) {
		return nil
	}
	if pr.marked == noMark {
		if why := pr.doubt(t.Meta); why != "" && t.Doubt == connector.AssumePublished {
			return nil
		} else if why != "" && t.Doubt != connector.PublishAgain {
			return fmt.Errorf("%w: %s", connector.ErrInDoubt, why)
		}
	}
	if err := pr.publish(ctx, t); err != nil {
		p.producer = nil // the next producer determines whether the transaction is visible anyway
		if errors.Is(err, connector.ErrUnpublishable) && t.Doubt == connector.AssumePublished {
			p.cfg.Log.Warn("skipping output that cannot be published, because the pipeline was resumed with the option to skip it", "checkpoint", t.Checkpoint, "error", err)
			return nil
		}
		return err
	}
	p.marks.Store(name, time.Now())
	return nil
}

// doubt returns the reason why the outcome of a transaction without a mark is unknown, or an empty string if it is not visible.
func (pr *producer) doubt(noted []byte) string {
	var m txnMeta
	if err := json.Unmarshal(noted, &m); err != nil {
		return "the transaction's metadata is corrupt: " + err.Error()
	}
	prepared := time.Unix(m.Unix, 0)
	switch {
	case m.Marked:
		return fmt.Sprintf("consumer group %s, which records the last published checkpoint, no longer exists", pr.name)
	case time.Since(prepared) > markLife:
		return fmt.Sprintf("the transaction was prepared at %s, and consumer group %s, which records the last published checkpoint, may have expired since then", prepared.UTC().Format(time.DateTime), pr.name)
	}
	return ""
}
