package server

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser/otheruser"
)

func TestNATSPortFollowsTheAuthenticationMode(t *testing.T) {
	t.Parallel()
	other, own := otheruser.Dialer(t), new(net.Dialer)
	for mode, want := range map[auth.Mode][2]bool{auth.ModeAuto: {true, false}, auth.ModeOn: {false, false}, auth.ModeOff: {true, true}} {
		s := launchForTest(t, Options{Auth: mode, NATSListen: "127.0.0.1:0"})
		usesJetStream := func(d *net.Dialer, token string) bool {
			nc, err := nats.Connect(s.NATSURL(), nats.SetCustomDialer(d), nats.Token(token), nats.NoReconnect(), nats.Timeout(time.Minute))
			if errors.Is(err, nats.ErrAuthorization) {
				return false
			}
			if err == nil {
				defer nc.Close()
				_, err = nc.Request("$JS.API.INFO", nil, time.Minute)
			}
			if err != nil {
				t.Fatalf("--auth %q: %v", mode, err)
			}
			return true
		}
		for _, token := range []string{"", "invalid"} {
			if got := [2]bool{usesJetStream(own, token), usesJetStream(other, token)}; got != want {
				t.Errorf("--auth %q with token %q: the owner and another user are admitted: %v, want %v", mode, token, got, want)
			}
		}
		if mode == auth.ModeAuto && (!usesJetStream(other, s.localToken) || !usesJetStream(other, newCaller(t, own).createToken(s, `{"role":"admin"}`))) {
			t.Error("another user with a token is rejected")
		}
	}
}

func TestANATSTokenCannotWriteToAnotherNamespace(t *testing.T) {
	t.Parallel()
	s, api := launchForTest(t, Options{Auth: auth.ModeOn, NATSListen: "127.0.0.1:0"}), newCaller(t, new(net.Dialer))
	first, _ := os.ReadFile(filepath.Join(s.options.DataDir, firstTokenFile))
	admin := []string{"Authorization", auth.Bearer(strings.TrimSpace(string(first)))}
	for _, r := range [][2]string{
		{"SystemService/CreateNamespace", `{"name":"team"}`},
		{"TopicService/CreateTopic", `{"namespace":"team","name":"own","partitions":1,"layout":"LAYOUT_RECORDS"}`},
		{"TopicService/CreateTopic", `{"name":"pay","partitions":1}`},
	} {
		if status, text := api.send(s, "POST /weir.v1."+r[0], r[1], admin...); status != 200 {
			t.Fatal(text)
		}
	}
	token := api.createToken(s, `{"role":"deploy","namespace":"team"}`, admin...)
	own, _ := s.controller().services.topics.Topic("team", "own")
	pay, _ := s.controller().services.topics.Topic("default", "pay")
	ownSubject, paySubject, stream := own.PublicSubject("0"), pay.PublicSubject("0"), own.Shards()[0].Stream
	inbox := "_INBOX." + strings.Split(token, "_")[1]
	_, info := api.send(s, "POST /weir.v1.TopicService/GetTopic", `{"namespace":"team","name":"own"}`, "Authorization", auth.Bearer(token))
	if strings.Count(info, "--inbox-prefix "+inbox) != 2 {
		t.Errorf("the commands to publish and to consume lack the inbox prefix: %s", info)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for name, attempt := range map[string]func(*nats.Conn) error{
		"a reply subject": func(nc *nats.Conn) error { return nc.PublishRequest(ownSubject, paySubject, []byte("{}")) },
		"a request to the API": func(nc *nats.Conn) error {
			return nc.PublishRequest(ownSubject, "$JS.API.STREAM.PURGE."+pay.Shards()[0].Stream, []byte("{}"))
		},
		"a push consumer": func(nc *nats.Conn) error {
			return nc.PublishRequest("$JS.API.CONSUMER.CREATE."+stream, inbox+".1", []byte(`{"stream_name":"`+stream+`","config":{"deliver_subject":"`+paySubject+`"}}`))
		},
	} {
		violations := make(chan error, 1)
		nc, err := nats.Connect(s.NATSURL(), nats.Token(token), nats.CustomInboxPrefix(inbox), nats.NoReconnect(), nats.Timeout(time.Minute),
			nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { violations <- err }))
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		if _, err := nc.RequestWithContext(ctx, ownSubject, []byte("{}")); err != nil {
			t.Fatalf("publishing to its own topic: %v", err)
		}
		if err := attempt(nc); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-violations:
			if !errors.Is(err, nats.ErrPermissionViolation) {
				t.Errorf("%s: %v", name, err)
			}
		case <-ctx.Done():
			t.Fatalf("%s is accepted", name)
		}
	}
	if status, records := api.send(s, "GET /v1/topics/pay/records", "", admin...); status != 200 || records != "" {
		t.Errorf("the other namespace's topic: %d %s", status, records)
	}
}
