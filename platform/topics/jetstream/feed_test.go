package jetstream

import "testing"

func TestAFeedOfFramesAsksForNoMoreThanItsBytesFromTheFirstMessageOn(t *testing.T) {
	const message = frameTarget + assumedSize
	f := &feed{}
	if asked := f.batch() * message; asked > feedBytes {
		t.Errorf("before the first message %d bytes of frames are asked for, at most %d should be", asked, feedBytes)
	}
	for i := range 20 {
		f.weigh(message)
		if asked := f.batch() * message; asked > feedBytes {
			t.Errorf("after %d messages %d bytes are asked for at once, at most %d should be", i+1, asked, feedBytes)
		}
	}
}
