package jetstream

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestAFeedEnlargesItsChannelForABacklogWithoutLosingMessages(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Next(t), 0))
	nc := serve(t)
	for round := range 6 {
		topic := create(t, nc, Topic{Name: "t" + strconv.Itoa(round), Partitions: 1, Layout: Records})
		f, err := openFeed(t.Context(), nc, topic, 0, startAt{sequence: 1})
		if err != nil {
			t.Fatal(err)
		}
		p, consumer, published, received := publisherOf(t, nc, topic), f.consumer.name, 0, 0
		transfer := func(count int) {
			records := make([]Record, count)
			for i := range records {
				records[i].Value = []byte(strconv.Itoa(published + i))
			}
			publishAll(t, p, records...)
			for published += count; received < published; {
				switch m, _, err := f.next(within(t), time.Second); {
				case errors.Is(err, errQuiet):
				case err != nil || string(m.Data) != strconv.Itoa(received):
					t.Fatalf("round %d: message %d is %v (%v)", round, received, m, err)
				default:
					received++
				}
			}
		}
		for range random.IntN(8) {
			transfer(1 + random.IntN(smallFeed))
		}
		if f.room() != smallFeed {
			t.Errorf("round %d: a feed without a backlog has room for %d messages", round, f.room())
		}
		transfer(6*smallFeed + random.IntN(2*maxFeed))
		transfer(1 + random.IntN(smallFeed))
		if f.room() != maxFeed || f.consumer.name != consumer {
			t.Errorf("round %d: after a backlog, the feed has room for %d messages, and consumer %s instead of %s", round, f.room(), f.consumer.name, consumer)
		}
		f.close()
	}
}
