package messagetap

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

var ann = functions.Address{Type: "shop/cart", ID: "ann"}

// messages returns messages to IDs of one type, with values of the given size.
func messages(size int, ids ...string) *batch.Batch {
	b := batch.NewBuilder(functions.Message)
	for _, id := range ids {
		b.Column(functions.MessageType).AppendString(ann.Type)
		b.Column(functions.MessageID).AppendString(id)
		b.Column(functions.MessageCallerType).AppendString("shop/till")
		b.Column(functions.MessageCallerID).AppendString("7")
		b.Column(functions.MessageTypename).AppendString("x/y")
		b.Column(functions.MessageValue).AppendBytes(make([]byte, size))
		b.EndRow(0)
	}
	return b.Finish("", 0)
}

func TestOnlyWatchedAddressesAreRecorded(t *testing.T) {
	now := time.Unix(1000, 0)
	w := New(func() time.Time { return now })
	see := func(size int, ids ...string) {
		b := messages(size, ids...)
		w.Received(b)
		b.Release()
	}
	now = now.Add(Lasts) // the task started long ago
	see(1, "ann")        // before the address is watched
	if got := w.Look(Request{Address: ann}); len(got.Events) != 0 || got.Since != now.UnixMicro() || got.Full {
		t.Fatalf("%+v", got)
	}
	see(3, "bob", "ann", "ann")
	got := w.Look(Request{Address: ann}).Events
	if len(got) != 2 || got[0].Other.String() != "shop/till/7" || got[0].Size != 3 || got[0].Typename != "x/y" || got[1].Number <= got[0].Number {
		t.Fatalf("%+v", got)
	}
	see(MaxValueBytes+5, "ann")
	if got = w.Look(Request{Address: ann, After: got[1].Number}).Events; len(got) != 1 || got[0].Size != MaxValueBytes+5 || len(got[0].Value) != MaxValueBytes {
		t.Fatalf("%d events behind the two", len(got))
	}
	now = now.Add(Lasts)
	if w.Watches() {
		t.Error("it is watched although nobody has asked for long")
	}
	if got := w.Look(Request{Address: ann}); len(got.Events) != 0 || got.Since != now.UnixMicro() {
		t.Errorf("what was seen then is remembered: %+v", got)
	}
}

func TestTheFirstMessagesOfATaskAreRecorded(t *testing.T) {
	now := time.Unix(1000, 0)
	w := New(func() time.Time { return now })
	for i := range MaxFirst {
		b := messages(i+1, "ann", "bob")
		w.Received(b)
		b.Release()
	}
	if w.Watches() {
		t.Error("it is watched although nobody has asked")
	}
	if got := w.Look(Request{Address: ann}).Events; len(got) != MaxFirst/2 || got[0].Size != 1 {
		t.Errorf("%d events of the first %d", len(got), MaxFirst)
	}
	now = now.Add(Lasts)
	if got := w.Look(Request{Address: functions.Address{Type: ann.Type, ID: "bob"}}).Events; len(got) != 0 {
		t.Errorf("%d events are remembered for long", len(got))
	}
}

func TestTheNewestEventsAreKept(t *testing.T) {
	w := New(time.Now)
	w.Look(Request{Address: ann})
	for i := range MaxEvents + 3 {
		b := messages(i, "ann")
		w.Received(b)
		b.Release()
	}
	got := w.Look(Request{Address: ann}).Events
	if len(got) != MaxEvents {
		t.Fatalf("%d events", len(got))
	}
	for i, e := range got {
		if e.Size != i+3 {
			t.Fatalf("event %d is about %d bytes", i, e.Size)
		}
	}
}

func TestAFunctionsEventsAreRecordedInOrder(t *testing.T) {
	w := New(time.Now)
	w.Look(Request{Address: ann})
	in := messages(1, "ann", "bob")
	defer in.Release()
	w.Received(in)
	sent := batch.NewBuilder(functions.Sent)
	for _, row := range []struct {
		from string
		op   int8
	}{{"ann", functions.OpSend}, {"bob", functions.OpSend}, {"ann", functions.OpDelay}, {"ann", functions.OpCancel}} {
		for i, text := range []string{"shop/till", "7", "x/y"} {
			sent.Column(i).AppendString(text)
		}
		sent.Column(functions.SentValue).AppendNull()
		sent.Column(functions.SentOp).AppendInt8(row.op)
		sent.Column(functions.SentDelayMs).AppendInt64(int64(row.op) * 50)
		sent.Column(functions.SentToken).AppendNull()
		sent.Column(functions.SentCallerType).AppendString(ann.Type)
		sent.Column(functions.SentCallerID).AppendString(row.from)
		sent.EndRow(0)
	}
	out := sent.Finish("", 0)
	defer out.Release()
	w.Sent(out)
	egress := batch.NewBuilder(functions.Egress)
	egress.Column(functions.EgressName).AppendString("shop/bills")
	egress.Column(functions.EgressTypename).AppendString("x/z")
	egress.Column(functions.EgressKey).AppendNull()
	egress.Column(functions.EgressValue).AppendBytes([]byte("bill"))
	egress.Column(functions.EgressCallerType).AppendString(ann.Type)
	egress.Column(functions.EgressCallerID).AppendString("ann")
	egress.EndRow(0)
	given := egress.Finish("", 0)
	defer given.Release()
	w.Given(given)
	w.Refused(in, 0, "no")
	w.Refused(in, 1, "not ann's")
	var got []string
	for _, e := range w.Look(Request{Address: ann}).Events {
		got = append(got, fmt.Sprint(e.Kind, e.Other.Type, e.Size, e.DelayMs, e.Reason))
	}
	want := []string{
		fmt.Sprint(Received, "shop/till", 1, 0, ""), fmt.Sprint(Sent, "shop/till", -1, 0, ""), fmt.Sprint(Delayed, "shop/till", -1, 50, ""),
		fmt.Sprint(Canceled, "shop/till", -1, 100, ""), fmt.Sprint(Given, "shop/bills", 4, 0, ""), fmt.Sprint(Refused, "", 1, 0, "no"),
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("%q\nwant %q", got, want)
	}
}

func TestTheNumberOfWatchedAddressesIsLimited(t *testing.T) {
	w := New(time.Now)
	for i := range MaxWatched {
		if w.Look(Request{Address: functions.Address{Type: "a/b", ID: fmt.Sprint(i)}}).Full {
			t.Fatal(i)
		}
	}
	if !w.Look(Request{Address: ann}).Full || w.Look(Request{Address: functions.Address{Type: "a/b", ID: "1"}}).Full {
		t.Error("the limit does not hold")
	}
	(*Tap)(nil).Received(nil) // a task without functions
}
