package udf

import "testing"

func TestIdempotencyKeysDoNotDependOnWhenWatermarksArrive(t *testing.T) {
	keys := func(events ...sessionEvent) map[string]string {
		r := openAwaiting(t, plan{function: "sessions"})
		defer r.close()
		for _, e := range events {
			r.play(e)
			r.respondToAll()
		}
		byRequest := map[string]string{}
		for _, held := range r.received {
			byRequest[held.text] = held.idempotencyKey
		}
		return byRequest
	}
	first, second, end := sessionEvent{key: "a", n: 0, time: 100}, sessionEvent{key: "a", n: 7, time: 200}, sessionEvent{time: 300}
	early, late := keys(first, sessionEvent{time: 150}, second, end), keys(first, second, end)
	if len(early) != 6 || len(late) != 5 { // the first timer fires only if the watermark is early
		t.Fatalf("requests %v and %v, want 6 and 5", early, late)
	}
	for request, key := range late {
		if early[request] != key {
			t.Errorf("%s has the keys %s and %s", request, early[request], key)
		}
	}
}

func TestATimerThatFiresAgainGetsANewSequenceNumber(t *testing.T) {
	var counters causeCounters
	seen := map[[2]int64]bool{}
	for _, at := range []int64{-1, 0, 0, 5, 5, 9, 5, 9, 9} {
		id := [2]int64{at, int64(counters.next(&cause{Time: at}))}
		if seen[id] {
			t.Errorf("time and sequence number %v occur twice", id)
		}
		seen[id] = true
	}
}
