package cacheblob

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/blob/meterblob"
)

func TestABurstOfScatteredReadsFetchesFewChunks(t *testing.T) {
	const reads, page = 64, 4 << 10
	object := content(1, 2*reads*chunkBytes)
	// A burst fetches the first 32 chunks, and 2 of the next 32.
	for pause, chunks := range map[time.Duration]int{0: 34, burstGap: reads, time.Second: reads} {
		synctest.Test(t, func(t *testing.T) {
			inner := meterblob.New(memblob.New(memblob.Options{}))
			put(t, inner, "o", object)
			r, b := open(t, inner, t.TempDir(), 0).OpenRandom("o"), make([]byte, page)
			for at := 0; at < len(object); at += 2 * chunkBytes {
				if err := r.Fill(t.Context(), b, int64(at), true); err != nil || !bytes.Equal(b, object[at:][:page]) {
					t.Fatalf("the page at %d is wrong: %v", at, err)
				}
				time.Sleep(pause)
			}
			if gets, want := inner.Numbers()[1], chunks*chunkBytes+(reads-chunks)*page; int(gets.Bytes) != want {
				t.Errorf("with pauses of %v: got %+v, want %d bytes", pause, gets, want)
			}
		})
	}
}

func TestWarmingYieldsToABurstButIsNotStarved(t *testing.T) {
	for burst, want := range map[time.Duration]time.Duration{time.Second: 1500 * time.Millisecond, time.Minute: 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			inner := memblob.New(memblob.Options{})
			put(t, inner, "o", content(1, 100))
			s, started := open(t, inner, t.TempDir(), 0), time.Now()
			for range minBurstMisses + 1 {
				s.burst.add()
			}
			go func() {
				if err := s.Warm(t.Context(), "o", 0, 100); err != nil || time.Since(started) != want || s.Numbers().Bytes == 0 {
					t.Errorf("a burst of %v: warming ended after %v with %v, want %v", burst, time.Since(started), err, want)
				}
			}()
			for time.Since(started) < burst {
				time.Sleep(100 * time.Millisecond)
				s.burst.add()
			}
			time.Sleep(time.Minute)
		})
	}
}
