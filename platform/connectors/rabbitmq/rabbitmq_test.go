package rabbitmq

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/weirstream/weir/platform/connectors/rabbitmq/rabbitmqtest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	rabbitmqtest.Stop()
	os.Exit(code)
}

func sourceOf(t *testing.T, options string) (*messaging.Source, error) {
	t.Helper()
	return messagetest.Source(t, Kind.Source, nil, `"password":"guest",`+options)
}

func writerOf(t *testing.T, options string, key int) (connector.Writer, error) {
	t.Helper()
	s, err := messagetest.Sink(t, Kind.Sink, nil, `"password":"guest",`+options, key)
	if err != nil {
		return nil, err
	}
	return s.Open(t.Context(), connector.WriterID{})
}

// Messages that a checkpoint contains are not redelivered when the pipeline fails. All others are, whichever side fails.
func TestMessagesAreAcknowledgedAfterACheckpoint(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	s.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare("rows", true, false, false, false, nil)
		return err
	})
	w, err := writerOf(t, `"url":"`+s.URL()+`","queue":"rows"`, -1)
	if err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 0, 3)
	source, err := sourceOf(t, `"url":"`+s.URL()+`","queue":"rows"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, source, nil)
	databasetest.Same(t, f.Take(3), []string{`+{"n":0,"s":"text 0"}`, `+{"n":1,"s":"text 1"}`, `+{"n":2,"s":"text 2"}`})
	if err := source.Inform(t.Context(), map[string]connector.Position{"messages": f.Position()}); err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 3, 1)
	databasetest.Same(t, f.Take(1), []string{`+{"n":3,"s":"text 3"}`})
	at := f.Position()
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	f = databasetest.Follow(t, source, at)
	databasetest.Same(t, f.Take(1), []string{`+{"n":3,"s":"text 3"}`})
	s.SyncDeclarations(t)
	s.Kill()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 4, 1)
	// The server writes acknowledgments to disk with a delay, so after a kill those rows may also be redelivered.
	want := []string{`+{"n":3,"s":"text 3"}`, `+{"n":4,"s":"text 4"}`}
	for len(want) > 0 {
		got := f.Take(1)
		want = slices.DeleteFunc(want, func(row string) bool { return slices.Contains(got, row) })
	}
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

func TestAnExchangeRoutesByAColumn(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	s.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare("seven", false, false, false, false, nil)
		return errors.Join(err, c.ExchangeDeclare("numbers", "topic", false, false, false, false, nil), c.QueueBind("seven", "7", "numbers", false, nil))
	})
	w, err := writerOf(t, `"url":"`+s.URL()+`","exchange":"numbers"`, 0)
	if err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 0, 10)
	if err := w.Close(); err != nil {
		t.Error(err)
	}
	s.Do(t, func(c *amqp091.Channel) error {
		m, ok, err := c.Get("seven", true)
		if string(m.Body) != `{"n":7,"s":"text 7"}` || m.MessageCount != 0 || !ok || time.Since(m.Timestamp) > time.Hour {
			t.Errorf("%s, %d more", m.Body, m.MessageCount)
		}
		return err
	})
}

func TestConfigurationErrorsAreReported(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	for _, c := range []struct{ options, want string }{
		{`"url":"localhost:5672","queue":"q"`, "invalid broker URL"},
		{`"url":"amqp://u:secret@h","queue":"q"`, "must not contain a password"},
		{`"url":"` + s.URL() + `","queue":"none"`, "no queue 'none'"},
		{`"url":"` + s.URL() + `","queue":"q","username":"nobody"`, "authentication failed"},
		{`"url":"` + s.URL() + `/other","queue":"q"`, "vhost other not found"},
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
	if _, err := writerOf(t, `"url":"`+s.URL()+`","exchange":"none"`, -1); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "no exchange 'none'") {
		t.Errorf("%v", err)
	}
}

func TestAServerWithTLSRequiresACertificate(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	s.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare("secure", true, false, false, false, nil)
		return err
	})
	address, options := connectortest.TLSProxy(t, s.Address())
	w, err := writerOf(t, `"queue":"secure","url":"amqps://`+address+`",`+options, -1)
	if err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 0, 1)
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

func TestAnAdHocQueryReturnsItsMessagesToAnotherConsumer(t *testing.T) {
	s := rabbitmqtest.Shared(t)
	s.Do(t, func(c *amqp091.Channel) error {
		_, err := c.QueueDeclare("busy", true, false, false, false, nil)
		return err
	})
	kind := Kind.Connector().Source
	v, err := kind.Spec.Read([]byte(`{"password":"guest","url":"` + s.URL() + `","queue":"busy"}`))
	if err != nil {
		t.Fatal(err)
	}
	env := connector.Env{Log: slog.New(slog.DiscardHandler), Dial: new(net.Dialer).DialContext}
	_, connect, err := openSource(kind.Spec, env, v)
	if err != nil {
		t.Fatal(err)
	}
	var consumers [2]messaging.Inbox
	for i := range consumers {
		if consumers[i], err = connect(t.Context(), messaging.StartPosition{Temporary: i == 1}); err != nil {
			t.Fatal(err)
		}
		defer consumers[i].Close()
	}
	pipeline, query := consumers[0], consumers[1].(*inbox)
	query.withholding.limit = time.Millisecond
	w, err := writerOf(t, `"url":"`+s.URL()+`","queue":"busy"`, -1)
	if err != nil {
		t.Fatal(err)
	}
	messagetest.Write(t, w, 0, 2) // the broker delivers one to each
	for _, in := range []messaging.Inbox{query, pipeline, pipeline} {
		if _, err := in.Receive(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	_, err = query.Receive(t.Context())
	databasetest.Permanent(t, err, "has withheld messages")
}
