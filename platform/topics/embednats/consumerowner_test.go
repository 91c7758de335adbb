package embednats

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// ownedStream starts a server with three messages in stream S. It returns a client with all permissions, and a function
// that connects a client of an owner.
func ownedStream(t *testing.T, maxConsumers int) (context.Context, jetstream.JetStream, func(owner string, options ...nats.Option) jetstream.JetStream) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	s := start(t, Options{Listen: "127.0.0.1:0", RequireTokens: true})
	s.SetAuthorizer(func(token string) *Grant {
		inbox := "_INBOX." + token + "."
		return &Grant{Publish: []string{"$JS.>"}, Subscribe: []string{inbox + ">"}, Inbox: inbox, ConsumerOwner: token}
	})
	admin, _ := jetstream.New(connect(t, s))
	succeed(admin.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}, MaxConsumers: maxConsumers}))
	for range 3 {
		succeed(admin.Publish(ctx, "s", nil))
	}
	return ctx, admin, func(owner string, options ...nats.Option) jetstream.JetStream {
		nc := succeed(nats.Connect(s.URL(), append(options, nats.Token(owner), nats.CustomInboxPrefix("_INBOX."+owner), nats.NoReconnect(), nats.Timeout(time.Minute))...))
		t.Cleanup(nc.Close)
		return succeed(jetstream.New(nc))
	}
}

func TestAClientCannotUseTheConsumersOfOthers(t *testing.T) {
	ctx, admin, login := ownedStream(t, 0)
	ann, bob := login("ann"), login("bob")
	for name, js := range map[string]jetstream.JetStream{"anns": ann, "unowned": admin} {
		config := jetstream.ConsumerConfig{Durable: name, AckWait: time.Hour}
		c := succeed(js.CreateOrUpdateConsumer(ctx, "S", config))
		m := succeed(c.Next(jetstream.FetchContext(ctx)))

		config.Description, config.Metadata = "changed", map[string]string{ownerKey: "ann"}
		_, errInfo := bob.Consumer(ctx, "S", name)
		_, errUpdate := bob.UpdateConsumer(ctx, "S", config)
		for call, err := range map[string]error{"info": errInfo, "update": errUpdate, "delete": bob.DeleteConsumer(ctx, "S", name)} {
			if !errors.Is(err, jetstream.ErrConsumerNotFound) && !errors.Is(err, jetstream.ErrConsumerDoesNotExist) {
				t.Errorf("%s of %s: %v", call, name, err)
			}
		}
		if _, err := bob.CreateOrUpdateConsumer(ctx, "S", config); !errors.Is(err, jetstream.ErrConsumerExists) {
			t.Errorf("replacing %s: %v", name, err)
		}
		succeed(bob.Conn().RequestWithContext(ctx, "$JS.API.CONSUMER.CREATE.S", fmt.Appendf(nil, `{"stream_name":"S","config":{"name":%q,"description":"changed"}}`, name)))
		for _, subject := range []string{"$JS.API.CONSUMER.MSG.NEXT.S." + name, m.Reply()} {
			if _, err := bob.Conn().RequestWithContext(ctx, subject, nil); !errors.Is(err, nats.ErrNoResponders) {
				t.Errorf("%s: %v", subject, err)
			}
		}
		if info := succeed(c.Info(ctx)); info.NumAckPending != 1 || info.NumPending != 2 || info.Config.Description != "" {
			t.Errorf("%s has changed: %+v", name, info)
		}
		if err := m.DoubleAck(ctx); err != nil {
			t.Errorf("the owner of %s cannot acknowledge: %v", name, err)
		}
	}
}

func TestAnOwnerKeepsItsConsumersUntilAnAdministratorReassignsThem(t *testing.T) {
	ctx, admin, login := ownedStream(t, 0)
	config := jetstream.ConsumerConfig{Durable: "c"}
	succeed(login("ann").CreateConsumer(ctx, "S", config))
	succeed(login("ann").CreateConsumer(ctx, "S", config))
	config.Metadata = map[string]string{ownerKey: "bob", "team": "a"}
	if got := succeed(login("ann").UpdateConsumer(ctx, "S", config)).CachedInfo().Config.Metadata; got[ownerKey] != "ann" || got["team"] != "a" {
		t.Errorf("the metadata after the owner's update: %v", got)
	}
	succeed(admin.UpdateConsumer(ctx, "S", config))
	if err := login("bob").DeleteConsumer(ctx, "S", "c"); err != nil {
		t.Errorf("the new owner: %v", err)
	}

	succeed(succeed(login("ann").OrderedConsumer(ctx, "S", jetstream.OrderedConsumerConfig{})).Next(jetstream.FetchContext(ctx)))
	legacy := succeed(login("ann").Conn().JetStream(nats.MaxWait(time.Minute)))
	push := succeed(legacy.SubscribeSync("", nats.BindStream("S"), nats.AckExplicit()))
	if err := succeed(push.NextMsgWithContext(ctx)).AckSync(nats.Context(ctx)); err != nil {
		t.Errorf("an ephemeral push consumer: %v", err)
	}
}

func TestAnOwnerLeavesConsumersForOthers(t *testing.T) {
	ctx, admin, login := ownedStream(t, 16)
	for i, want := range []int{8, 4, 2} {
		owner := fmt.Sprint("owner", i)
		violations := make(chan error, 1)
		js := login(owner, nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { violations <- err }))
		for range want {
			succeed(js.CreateConsumer(ctx, "S", jetstream.ConsumerConfig{InactiveThreshold: time.Hour}))
		}
		js.Conn().Publish("$JS.API.CONSUMER.CREATE.S", []byte(`{"stream_name":"S"}`))
		select {
		case err := <-violations:
			if !errors.Is(err, nats.ErrPermissionViolation) {
				t.Errorf("%s: %v", owner, err)
			}
		case <-ctx.Done():
			t.Fatalf("%s has more than %d consumers", owner, want)
		}
	}
	succeed(admin.CreateConsumer(ctx, "S", jetstream.ConsumerConfig{}))
}

func succeed[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}
