package mqtt

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mqtt/mqtttest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	mqtttest.Stop()
	os.Exit(code)
}

// with adds the required options that are not already set.
func with(t testing.TB, options string) string {
	t.Helper()
	if !strings.Contains(options, `"url"`) {
		options = `"url":"mqtt://` + mqtttest.Shared(t).Address() + `",` + options
	}
	if !strings.Contains(options, `"password"`) {
		options += `,"username":"` + mqtttest.User + `","password":"` + mqtttest.Password + `"`
	}
	return options
}

func sourceOf(t *testing.T, options string) (*messaging.Source, error) {
	t.Helper()
	s, err := messagetest.Source(t, Kind.Source, nil, with(t, options))
	s.Own(t.Name())
	return s, err
}

func writerOf(t *testing.T, options string) connector.Writer {
	t.Helper()
	s, err := messagetest.Sink(t, Kind.Sink, nil, with(t, options), 0)
	if err != nil {
		t.Fatal(err)
	}
	w, err := s.Open(t.Context(), connector.WriterID{})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// The broker stores messages while no client is connected, and redelivers those that no checkpoint contains.
func TestMessagesAreAcknowledgedAfterACheckpoint(t *testing.T) {
	s := mqtttest.Shared(t)
	source, err := sourceOf(t, `"topic":"rows/+","on_data_lost":"skip"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	w := writerOf(t, `"topic":"rows"`)
	messagetest.Write(t, w, 0, 100) // more than the broker accepts at a time
	if got := f.Take(100); got[99] != `+{"n":99,"s":"text 14"}` {
		t.Errorf("the last of %d is %s", len(got), got[99])
	}
	if err := source.Inform(t.Context(), map[string]connector.Position{"messages": f.Position()}); err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 100, 1)
	databasetest.Same(t, f.Take(1), []string{`+{"n":100,"s":"text 15"}`})
	at := f.Position()
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	messagetest.Write(t, w, 101, 1)
	f = databasetest.Follow(t, source, at)
	// The last acknowledgments may not have reached the broker before the connection closed. Those rows are redelivered.
	var again []string
	for last := ""; last != `+{"n":101,"s":"text 16"}`; last = again[len(again)-1] {
		again = append(again, f.Take(1)...)
	}
	if len(again) > 100 {
		t.Error("no message was acknowledged")
	}
	databasetest.Same(t, again[len(again)-2:], []string{`+{"n":100,"s":"text 15"}`, `+{"n":101,"s":"text 16"}`})
	s.Kill()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	for f.Last.Drained = false; !f.Last.Drained; { // it has subscribed again
		f.Changes()
	}
	if f.Skipped == nil || !strings.Contains(f.Skipped.Reason, "no longer has the session") {
		t.Errorf("the broker restarted without persistence, and the reported loss is %v", f.Skipped)
	}
	messagetest.Write(t, w, 102, 1)
	databasetest.Same(t, f.Take(1), []string{`+{"n":102,"s":"text 0"}`})
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

func TestConfigurationErrorsAreReported(t *testing.T) {
	for _, c := range []struct{ options, want string }{
		{`"url":"localhost:1883","topic":"a"`, "invalid broker URL"},
		{`"url":"mqtt://u:secret@h","topic":"a"`, "must not contain a password"},
		{`"topic":"a","username":"weir","password":"x"`, "authentication failed"},
		{`"topic":"a/#/b"`, "# must be the last level"},
	} {
		source, err := sourceOf(t, c.options)
		if err == nil {
			_, err = source.Open(t.Context(), connector.Split{ID: "messages"}, nil)
			if !errors.Is(err, connector.ErrPermanent) {
				t.Errorf("%s: %v is tried again", c.options, err)
			}
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
}

func TestABrokerWithTLSRequiresACertificate(t *testing.T) {
	address, options := connectortest.TLSProxy(t, mqtttest.Shared(t).Address())
	url := `"topic":"secure","url":"mqtts://` + address + `"`
	source, err := sourceOf(t, url+`,`+options)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	w := writerOf(t, `"topic":"secure"`+`,"url":"mqtts://`+address+`",`+options)
	messagetest.Write(t, w, 0, 1)
	if err := errors.Join(f.Close(), w.Close()); err != nil {
		t.Error(err)
	}
}
