package rpc_test

import (
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

func (w *world) letters(t *testing.T, q *weirv1.ListDeadLettersRequest) (string, *weirv1.ListDeadLettersResponse) {
	t.Helper()
	q.Name = "sums"
	a := call(t, w.pipeline.ListDeadLetters, q)
	text := ""
	for _, l := range a.GetLetters() {
		text += string(l.GetValue())
		if l.GetReplayed() {
			text += "+"
		}
	}
	return text, a
}

func TestDeadLettersAreListedNewestFirstWithTheirReplayStatus(t *testing.T) {
	w := registered(t)
	w.bury(t, "a", "b", "c")
	w.bury(t, "d", "e")
	text, a := w.letters(t, &weirv1.ListDeadLettersRequest{Newest: true, Limit: 3})
	if text != "edc" || a.GetTotal() != 5 {
		t.Fatalf("%q of %d", text, a.GetTotal())
	}
	if text, _ := w.letters(t, &weirv1.ListDeadLettersRequest{Newest: true, Before: a.GetLetters()[2].GetId()}); text != "ba" {
		t.Fatalf("before c: %q", text)
	}
	call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums", Ids: []uint64{a.GetLetters()[0].GetId(), a.GetLetters()[2].GetId()}})
	text, a = w.letters(t, &weirv1.ListDeadLettersRequest{Newest: true})
	if r := a.GetReasons(); text != "e+dc+ba" || len(r) != 1 || r[0].GetReason() != "it is no number" || r[0].GetLetters() != 5 || r[0].GetOpen() != 3 || r[0].GetOperator() != "total" {
		t.Fatalf("%q, %v", text, r)
	}
	if text, a := w.letters(t, &weirv1.ListDeadLettersRequest{Newest: true, Open: true, Reason: "it is no number"}); text != "dba" || a.GetTotal() != 3 {
		t.Fatalf("open: %q", text)
	}
	if text, _ := w.letters(t, &weirv1.ListDeadLettersRequest{Reason: "another"}); text != "" {
		t.Fatalf("for another reason: %q", text)
	}
	if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums", Reason: "another"}); r.GetRecords() != 0 {
		t.Fatalf("replayed for another reason: %v", r)
	}
	if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums", Reason: "it is no number"}); r.GetRecords() != 3 {
		t.Fatalf("replayed: %v", r)
	}
}

func TestDeletedDeadLettersAreGoneAndNeitherReplayedNorCounted(t *testing.T) {
	w := registered(t)
	w.bury(t, "a", "b", "c")
	w.bury(t, "d", "e")
	w.bury(t, "f")
	_, a := w.letters(t, &weirv1.ListDeadLettersRequest{})
	id := func(i int) uint64 { return a.GetLetters()[i].GetId() }
	messages := func() uint64 {
		t.Helper()
		topic, _ := w.node.View().Topic("default", "sums-dead-letters")
		info, err := jetstream.Describe(t.Context(), w.conn, topics.Convert(topic))
		must(t, err)
		n := uint64(0)
		for _, p := range info.Partitions {
			n += p.Messages
		}
		return n
	}
	remove := func(q *weirv1.DeleteDeadLettersRequest, letters, left uint64, want string) {
		t.Helper()
		q.Name = "sums"
		if r := call(t, w.pipeline.DeleteDeadLetters, q); r.GetLetters() != letters {
			t.Errorf("%v deleted %d, want %d", q, r.GetLetters(), letters)
		}
		if text, _ := w.letters(t, &weirv1.ListDeadLettersRequest{}); text != want || messages() != left {
			t.Errorf("after %v: %q in %d messages, want %q in %d", q, text, messages(), want, left)
		}
	}
	refused(t, connect.CodeInvalidArgument, w.pipeline.DeleteDeadLetters, &weirv1.DeleteDeadLettersRequest{Name: "sums"})
	refused(t, connect.CodeNotFound, w.pipeline.DeleteDeadLetters, &weirv1.DeleteDeadLettersRequest{Name: "sums", Ids: []uint64{7}})
	remove(&weirv1.DeleteDeadLettersRequest{Ids: []uint64{id(1)}}, 1, 3, "acdef")
	remove(&weirv1.DeleteDeadLettersRequest{Ids: []uint64{id(0), id(2)}}, 2, 2, "def")
	call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums", Ids: []uint64{id(4)}})
	remove(&weirv1.DeleteDeadLettersRequest{Replayed: true, UpTo: id(5)}, 1, 2, "df")
	if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"}); r.GetRecords() != 2 {
		t.Errorf("of two that are left %d were replayed", r.GetRecords())
	}
	remove(&weirv1.DeleteDeadLettersRequest{UpTo: id(3)}, 1, 1, "f+")
	w.bury(t, "g")
	if text, _ := w.letters(t, &weirv1.ListDeadLettersRequest{}); text != "f+g" {
		t.Errorf("with a new one: %q", text)
	}
	got := ""
	for _, r := range w.read(t, &weirv1.ReadRequest{Topic: "numbers", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}) {
		got += string(r.GetValue())
	}
	if got != "edf" {
		t.Errorf("replayed were %q", got)
	}
}

// The dead letter of an operator contains its input row, which has no key and can differ from the record.
func TestAReplayPublishesTheOriginalRecordOfARow(t *testing.T) {
	w := registered(t)
	var records []*weirv1.Record
	for _, key := range []string{"ann", "ben", "cem", "dan"} {
		records = append(records, &weirv1.Record{Key: []byte(key), Value: []byte(`{"key":1,"value":2,"pad":"` + key + `"}`), Headers: map[string][]byte{"From": []byte(key)}})
	}
	call(t, w.topic.Publish, &weirv1.PublishRequest{Topic: "numbers", Records: records})
	all := &weirv1.ReadRequest{Topic: "numbers", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}
	letters, places := []*weirv1.DeadLetter{}, map[string]uint32{}
	for _, r := range w.read(t, all) {
		letters = append(letters, &weirv1.DeadLetter{Time: timestamppb.Now(), Partition: r.GetPartition(), Sequence: r.GetSequence(), SourceRow: r.GetRow(), Value: append([]byte("again "), r.GetKey()...)})
		places[string(r.GetKey())] = r.GetPartition()
		if string(r.GetKey()) == "dan" { // a record that could not be decoded
			letters[len(letters)-1].Key, letters[len(letters)-1].Value = r.GetKey(), r.GetValue()
		}
	}
	letters = append(letters, &weirv1.DeadLetter{Time: timestamppb.Now(), Partition: 1, Sequence: 1 << 40, Value: []byte("again ")})
	letters = append(letters, letters[0]) // the same record has failed in another query
	w.buryAll(t, letters)
	if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"}); r.GetRecords() != 5 {
		t.Fatalf("replayed: %v", r)
	}
	if r := call(t, w.pipeline.ReplayDeadLetters, &weirv1.ReplayDeadLettersRequest{Name: "sums"}); r.GetRecords() != 0 {
		t.Fatalf("replayed by a second run: %v", r)
	}
	again := w.read(t, all)[4:]
	if len(again) != 5 {
		t.Fatalf("%d records came again, want 5", len(again))
	}
	for _, r := range again {
		key := string(r.GetKey())
		want := `{"key":1,"value":2,"pad":"` + key + `"}`
		if key == "" {
			want = "again " // its record is not in the topic
		}
		if string(r.GetValue()) != want || string(r.GetHeaders()["From"]) != key || key != "" && r.GetPartition() != places[key] {
			t.Errorf("%q came again under the key %q, in partition %d", r.GetValue(), key, r.GetPartition())
		}
	}
}
