// Package kafkatest runs Apache Kafka brokers from Maven Central for tests. It does not depend on the code under test.
package kafkatest

import (
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

//go:embed pom.xml
var pom []byte

// StartTimeout is the timeout for starting a broker, generous enough for a slow machine.
const StartTimeout = 5 * time.Minute

// The credentials of the superuser, and of a user who is subject to ACLs. They are valid for every mechanism.
const (
	Admin         = "admin"
	AdminPassword = "admin-5ecret"
	User          = "reader"
	UserPassword  = "reader-5ecret"
)

// Broker is a running broker.
type Broker struct {
	Address string // without TLS or a password
	Secure  string // with TLS and a password
	CA      string // the CA certificate in PEM format

	dir, classes string
	overrides    func(*Broker) []string // returns properties that replace the defaults; can be nil
	process      *exec.Cmd
	ended        <-chan struct{}
}

var shared = connectortest.Real[*Broker]{Create: create, End: (*Broker).End}

// Run starts a broker outside of a test. The caller stops it with End.
func Run() (*Broker, error) {
	b, why := create()
	if why != "" {
		return nil, errors.New(why)
	}
	return b, nil
}

// End stops the broker and deletes its data.
func (b *Broker) End() {
	b.Kill()
	_ = os.RemoveAll(b.dir)
}

// Shared returns the broker of the test process. Without Java or Maven, the test is skipped, or fails if CI is set.
func Shared(t testing.TB) *Broker {
	t.Helper()
	b := shared.Shared(t)
	t.Cleanup(func() {
		if t.Failed() && listens(b.Address) != nil {
			text, _ := os.ReadFile(filepath.Join(b.dir, "server.log"))
			t.Logf("the broker is not running; its log ends with:\n%s", text[max(0, len(text)-2000):])
		}
	})
	return b
}

// Stop stops the shared broker, if it was started, and deletes its data. Call it from TestMain.
func Stop() { shared.Stop() }

func create() (b *Broker, why string) {
	all, why := createCluster(1, nil)
	if why != "" {
		return nil, why
	}
	return all[0], ""
}

// Cluster starts brokers for one test. Each is also a controller, and holds a replica of the internal topics.
func Cluster(t testing.TB, brokers int) []*Broker {
	t.Helper()
	own := &connectortest.Real[[]*Broker]{Create: func() ([]*Broker, string) { return createCluster(brokers, nil) }, End: endAll}
	t.Cleanup(own.Stop)
	return own.Shared(t)
}

func endAll(brokers []*Broker) {
	for _, b := range brokers {
		b.End()
	}
}

// portsPerBroker are the plaintext, secure and controller ports.
const portsPerBroker = 3

func createCluster(brokers int, overrides func(*Broker) []string) (all []*Broker, why string) {
	classes, why := connectortest.Maven("kafkatest", pom, nil)
	if why != "" {
		return nil, why
	}
	at, err := ports(portsPerBroker * brokers)
	if err != nil {
		return nil, err.Error()
	}
	errs := make([]error, brokers)
	var starting sync.WaitGroup // a broker listens only once the controllers have a majority
	for node := range brokers {
		b := &Broker{classes: filepath.Join(classes, "lib", "*"), overrides: overrides}
		all = append(all, b)
		starting.Go(func() {
			if errs[node] = b.format(node, at); errs[node] == nil {
				errs[node] = b.Start()
			}
		})
	}
	starting.Wait()
	if err := errors.Join(errs...); err != nil {
		endAll(all)
		return nil, err.Error()
	}
	return all, ""
}

// format creates the broker's directory. addresses are those of the whole cluster.
func (b *Broker) format(node int, addresses []string) (err error) {
	if b.dir, err = os.MkdirTemp("", "weir-kafka-"); err != nil {
		return err
	}
	if err := b.configure(node, addresses); err != nil {
		return err
	}
	scram := func(mechanism, user, password string) string {
		return fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, user, password)
	}
	format := b.java("kafka.tools.StorageTool", "format", "-t", "d2VpcndlaXJ3ZWlyd2VpcA", "-c", b.config(),
		"-S", scram("SCRAM-SHA-256", User, UserPassword), "-S", scram("SCRAM-SHA-512", User, UserPassword), "-S", scram("SCRAM-SHA-512", Admin, AdminPassword))
	if out, err := format.CombinedOutput(); err != nil {
		return fmt.Errorf("format the broker's directory: %w\n%s", err, out)
	}
	return nil
}

func (b *Broker) config() string { return filepath.Join(b.dir, "server.properties") }

func (b *Broker) java(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{"-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", b.classes}, args...)...)
}

// ports returns n free ports.
func ports(n int) ([]string, error) {
	var all []string
	for range n {
		port, err := connectortest.FreePort()
		if err != nil {
			return nil, err
		}
		all = append(all, fmt.Sprint("127.0.0.1:", port))
	}
	return all, nil
}

func (b *Broker) configure(node int, addresses []string) error {
	at, brokers := addresses[node*portsPerBroker:], len(addresses)/portsPerBroker
	var voters []string
	for i := range brokers {
		voters = append(voters, fmt.Sprint(i+1, "@", addresses[i*portsPerBroker+2]))
	}
	replicas, majority := strconv.Itoa(brokers), strconv.Itoa(brokers/2+1)
	b.Address, b.Secure = at[0], at[1]
	key, chain, err := connectortest.Certificate()
	if err != nil {
		return err
	}
	b.CA = chain
	line := func(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", `\n`) }
	login := func(module, more string) string {
		return "org.apache.kafka.common.security." + module + " required" + more + ";"
	}
	properties := []string{
		"process.roles=broker,controller", fmt.Sprint("node.id=", node+1),
		"controller.quorum.voters=" + strings.Join(voters, ","), "controller.listener.names=CONTROLLER",
		"listeners=PLAINTEXT://" + at[0] + ",SECURE://" + at[1] + ",CONTROLLER://" + at[2],
		"advertised.listeners=PLAINTEXT://" + at[0] + ",SECURE://" + at[1],
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=PLAINTEXT", "log.dirs=" + filepath.Join(b.dir, "log"),
		"ssl.keystore.type=PEM", "ssl.keystore.key=" + line(key), "ssl.keystore.certificate.chain=" + line(chain),
		"listener.name.secure.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"listener.name.secure.oauthbearer.sasl.jaas.config=" + login("oauthbearer.OAuthBearerLoginModule", ` unsecuredLoginStringClaim_sub="broker"`),
		"listener.name.secure.oauthbearer.connections.max.reauth.ms=2000",
		"listener.name.secure.plain.sasl.jaas.config=" + login("plain.PlainLoginModule", fmt.Sprintf(` user_%s="%s" user_%s="%s"`, Admin, AdminPassword, User, UserPassword)),
		"listener.name.secure.scram-sha-256.sasl.jaas.config=" + login("scram.ScramLoginModule", ""),
		"listener.name.secure.scram-sha-512.sasl.jaas.config=" + login("scram.ScramLoginModule", ""),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:" + Admin,
		"min.insync.replicas=" + majority, "offsets.topic.replication.factor=" + replicas, "offsets.topic.num.partitions=2",
		"transaction.state.log.replication.factor=" + replicas, "transaction.state.log.min.isr=" + majority, "transaction.state.log.num.partitions=2",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		fmt.Sprint("broker.session.timeout.ms=", 3000*brokers), "broker.heartbeat.interval.ms=500", // delay until a killed broker rejoins
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
	}
	if b.overrides != nil {
		properties = append(properties, b.overrides(b)...)
	}
	return os.WriteFile(b.config(), []byte(strings.Join(properties, "\n")+"\n"), 0o600)
}

// Start starts the broker. After Kill, it restarts the broker with the same address and data.
func (b *Broker) Start() error {
	b.process = b.java("kafka.Kafka", b.config())
	log, err := os.Create(filepath.Join(b.dir, "server.log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	b.process.Stdout, b.process.Stderr = log, log
	if b.ended, err = connectortest.Launch(b.process); err != nil {
		return err
	}
	for deadline := time.Now().Add(StartTimeout); ; {
		err := listens(b.Secure, b.Address) // the broker opens them one after the other
		if err == nil {
			return nil
		}
		select {
		case <-b.ended:
		case <-time.After(50 * time.Millisecond):
			if time.Now().Before(deadline) {
				continue
			}
			b.Kill()
		}
		text, _ := os.ReadFile(log.Name())
		return fmt.Errorf("the broker failed to start: %w\n%s", err, text)
	}
}

func listens(addresses ...string) error {
	for _, address := range addresses {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		_ = c.Close()
	}
	return nil
}

// Kill stops the broker abruptly, like a crash, and waits for it to exit.
func (b *Broker) Kill() {
	if b.process != nil && b.process.Process != nil {
		_ = b.process.Process.Kill()
		<-b.ended
	}
}
