package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testport"
)

// tokenPort is a NATS port that requires tokens.
type tokenPort struct {
	*testing.T
	url     string
	env     []string // of the CLI
	options []nats.Option
}

func (p tokenPort) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p tokenPort) weir(line string) string {
	p.Helper()
	cmd := exec.Command(built.binary, strings.Fields(line)...)
	cmd.Env = append(os.Environ(), p.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.Fatalf("weir %s: %v: %s", line, err, out)
	}
	return string(out)
}

// eventually retries, because followers apply changes after the leader.
func (p tokenPort) eventually(try func(context.Context) error) {
	p.Helper()
	for limit := within(p.T, patience); ; {
		err := try(within(p.T, 2*time.Second))
		if err == nil || pause(limit, pollEvery) != nil {
			p.check(err)
			return
		}
	}
}

func (p tokenPort) login(flags string) (js jetstream.JetStream, id string) {
	token := regexp.MustCompile(`weir_(\w{10})_\w{52}`).FindStringSubmatch(p.weir("token create " + flags))
	p.eventually(func(context.Context) error {
		nc, err := nats.Connect(p.url, append(p.options, nats.Token(token[0]), nats.CustomInboxPrefix("_INBOX."+token[1]),
			nats.ReconnectWait(pollEvery), nats.ReconnectJitter(0, 0), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))...)
		if err == nil {
			p.Cleanup(nc.Close)
			js, err = jetstream.New(nc)
		}
		return err
	})
	return js, token[1]
}

func (p tokenPort) publish(js jetstream.JetStream, subject string) {
	p.Helper()
	p.eventually(func(ctx context.Context) error { _, err := js.Publish(ctx, subject, []byte("hello")); return err })
}

// denied subscribes to the subjects that end in a wildcard, and publishes to the others.
func (p tokenPort) denied(js jetstream.JetStream, subjects ...string) {
	p.Helper()
	nc := js.Conn()
	for _, subject := range subjects {
		if strings.HasSuffix(subject, ">") {
			nc.SubscribeSync(subject)
		} else {
			nc.Publish(subject, nil)
		}
		p.check(nc.FlushTimeout(patience))
		if err := nc.LastError(); !errors.Is(err, nats.ErrPermissionViolation) || !strings.Contains(err.Error(), `"`+subject+`"`) {
			p.Errorf("%s: expected a permission violation, got %v", subject, err)
		}
	}
}

func (p tokenPort) checkRoles() {
	p.weir("namespace create shop")
	p.weir("topic create other")
	deploy, id := p.login("--role deploy --namespace shop")
	p.denied(deploy, "other.k") // its namespace has no topic yet
	p.weir("topic create orders --namespace shop --layout records")
	p.weir("topic create sharded --namespace shop --streams 2")
	p.publish(deploy, "shop:orders.k")
	p.publish(deploy, "shop:sharded.k")
	p.denied(deploy, "other.j", "weir.t.shop.orders.0.w.x", "$JS.API.STREAM.DELETE.WEIR_shop+orders", "_INBOX.>", "weir.>")

	app, _ := p.login("--role app --namespace shop --publish sharded")
	p.publish(app, "shop:sharded.k")
	p.denied(app, "shop:orders.k", "$JS.API.CONSUMER.CREATE.WEIR_shop+sharded+0")

	read, _ := p.login("--role read --namespace shop")
	p.denied(read, "shop:orders.k", "$JS.API.CONSUMER.CREATE.WEIR_default+other")
	consumer, err := read.CreateConsumer(within(p.T, patience), "WEIR_shop+orders", jetstream.ConsumerConfig{Durable: "mine"})
	p.check(err)
	m, err := consumer.Next()
	p.check(err)
	if p.check(m.DoubleAck(within(p.T, patience))); string(m.Data()) != "hello" {
		p.Errorf("read %q", m.Data())
	}
	other, _ := p.login("--role read --namespace shop")
	if _, err := other.CreateOrUpdateConsumer(within(p.T, patience), "WEIR_shop+orders", jetstream.ConsumerConfig{Durable: "mine"}); !errors.Is(err, jetstream.ErrConsumerExists) {
		p.Errorf("replacing the consumer of another token: got %v", err)
	}
	if err := other.DeleteConsumer(within(p.T, patience), "WEIR_shop+orders", "mine"); !errors.Is(err, jetstream.ErrConsumerNotFound) {
		p.Errorf("deleting the consumer of another token: got %v", err)
	}

	p.weir("token revoke " + id)
	p.eventually(func(context.Context) error {
		if !deploy.Conn().IsClosed() {
			return errors.New("the client with the revoked token was not disconnected")
		}
		return nil
	})
	if _, err := nats.Connect(p.url, append(p.options, nats.Timeout(patience))...); !errors.Is(err, nats.ErrAuthorization) {
		p.Errorf("without a token: got %v", err)
	}
}

func TestTheNATSPortOfASingleServerRequiresTokens(t *testing.T) {
	t.Parallel()
	dir, api := t.TempDir(), testport.Address(t)
	p := tokenPort{T: t, url: testport.Address(t)}
	m := &Member{Binary: built.binary, Log: filepath.Join(dir, "server.log"),
		Args: []string{"server", "--data-dir", dir, "--listen", api, "--auth", "on", "--nats-listen", p.url}}
	defer m.Kill()
	p.check(m.Start(t.Context()))
	token, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	p.check(err)
	p.env = []string{"WEIR_SERVER=http://" + api, "WEIR_TOKEN=" + strings.TrimSpace(string(token))}
	p.checkRoles()

	client, _ := p.login("--role deploy")
	m.Kill()
	p.check(m.Start(t.Context()))
	p.publish(client, "other.k")
}

// The task chaos:three tests failures.
func TestThreeServersFormAClusterFromGeneratedFiles(t *testing.T) {
	t.Parallel()
	p, dir := tokenPort{T: t}, t.TempDir()
	c, err := NewThreeServers(ClusterSetup{Binary: built.binary, Dir: dir, Slots: 2, BlobURL: "file://" + t.TempDir()})
	p.check(err)
	defer func() {
		if c.Kill(); t.Failed() {
			showTails(t, dir)
		}
	}()
	p.check(c.Start(t.Context()))
	p.url, p.options = c.NATSURL, []nats.Option{nats.Secure(c.trust)}
	p.env = []string{"WEIR_SERVER=" + strings.Join(c.URLs, ","), "WEIR_TOKEN=" + c.Token, "WEIR_TLS_CA=" + filepath.Join(dir, "files", "ca.pem")}
	p.checkRoles()

	var admin jetstream.JetStream
	for _, p.url = range strings.Split(c.NATSURL, ",") { // each server has its own subject mappings
		admin, _ = p.login("--role admin")
		p.publish(admin, "shop:sharded.k")
	}
	streams, count := admin.ListStreams(within(t, patience)), 0
	for s := range streams.Info() {
		if count++; s.Config.Replicas != 3 {
			t.Errorf("stream %s has %d replicas", s.Config.Name, s.Config.Replicas)
		}
	}
	if count < 4 {
		t.Errorf("listed %d streams: %v", count, streams.Err())
	}

	worker := &Member{Binary: built.binary, Log: filepath.Join(dir, "worker.log"), Env: p.env, Dir: c.Controllers[0].Dir, Args: []string{
		"worker", "--join", c.URLs[0], "--data-dir", t.TempDir(), "--listen", testport.Address(t), "--tls-cert", "node.pem", "--tls-key", "node.key",
	}}
	defer worker.Kill()
	p.check(worker.Start(t.Context()))
	p.weir("doctor")

	config, err := os.ReadFile(filepath.Join(c.Controllers[0].Dir, "weir.yaml"))
	p.check(err)
	route, err := tls.Dial("tcp", string(regexp.MustCompile(`nats-cluster-listen: (.+)`).FindSubmatch(config)[1]), c.trust)
	p.check(err)
	defer route.Close()
	if _, err := route.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("the route port answered a client without a certificate with %v", err)
	}
}
