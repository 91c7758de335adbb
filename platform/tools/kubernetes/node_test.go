package kubernetes_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	nats "github.com/nats-io/nats-server/v2/server"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/program"
	. "github.com/weirstream/weir/platform/tools/kubernetes" //nolint:staticcheck // the helpers of the other tests
)

// These variables make the test binary act as a container.
const (
	containerVariable = "TEST_CONTAINER"
	addressVariable   = "TEST_POD_IP"
	dnsVariable       = "TEST_DNS"
)

func TestMain(m *testing.M) {
	if container := os.Getenv(containerVariable); container != "" {
		net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("udp", os.Getenv(dnsVariable))
		}}
		go exitWithParent()
		if container == "nats" {
			runNATS(os.Getenv(addressVariable))
		}
		program.Program{}.Main()
	}
	code := m.Run()
	Shared.Stop()
	os.Exit(code)
}

// exitWithParent ends a container whose test has crashed.
func exitWithParent() {
	for parent := os.Getppid(); os.Getppid() == parent; {
		time.Sleep(time.Second)
	}
	os.Exit(1)
}

func runNATS(host string) {
	options, err := nats.ConfigureOptions(flag.NewFlagSet("nats", flag.ExitOnError), os.Args[1:], nil, nil, nil)
	if err != nil {
		panic(err)
	}
	options.Host, options.HTTPHost, options.Cluster.Host = host, host, host
	options.Cluster.Advertise = fmt.Sprintf("%s:%d", host, options.Cluster.Port) // all connections come from 127.0.0.1
	s, err := nats.NewServer(options)
	if err != nil {
		panic(err)
	}
	s.ConfigureLogger()
	s.Start()
	s.WaitForShutdown()
	os.Exit(0)
}

// workload is the part of a StatefulSet, Deployment or Job that a node requires.
type workload struct {
	Metadata struct{ Name string }
	Spec     struct {
		Replicas    int
		ServiceName string
		Template    struct{ Spec podSpec }
	}
}

type podSpec struct {
	ServiceAccountName string
	Containers         []struct {
		Name string
		Args []string
		Env  []struct {
			Name, Value string
			ValueFrom   struct {
				FieldRef     struct{ FieldPath string }
				SecretKeyRef struct{ Name, Key string }
			}
		}
		VolumeMounts []struct{ Name, MountPath string }
	}
	Volumes []struct {
		Name      string
		Secret    struct{ SecretName string }
		ConfigMap struct{ Name string }
	}
}

// node runs the pods of a namespace as processes, each on its own loopback address, and resolves their DNS names.
type node struct {
	t         *testing.T
	cluster   *Cluster
	namespace string
	dns       net.PacketConn
	hosts     sync.Map // host name to net.IP
	last      net.IP
}

func newNode(t *testing.T, c *Cluster, namespace string) *node {
	dns, err := net.ListenPacket("udp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() { dns.Close() })
	n := &node{t: t, cluster: c, namespace: namespace, dns: dns, last: net.IP{127, byte(1 + rand.IntN(250)), byte(rand.IntN(256)), 0}}
	go n.serveDNS()
	return n
}

func (n *node) serveDNS() {
	buffer := make([]byte, 1500)
	for {
		size, client, err := n.dns.ReadFrom(buffer)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(buffer[:size]) != nil {
			continue
		}
		q := m.Questions[0]
		m.Response, m.Authoritative = true, true
		if ip := n.address(strings.TrimSuffix(q.Name.String(), ".")); ip == nil {
			m.RCode = dnsmessage.RCodeNameError
		} else if q.Type == dnsmessage.TypeA {
			m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte(ip)}}}
		}
		response, _ := m.Pack()
		n.dns.WriteTo(response, client)
	}
}

func (n *node) address(host string) net.IP {
	ip, _ := n.hosts.Load(host)
	address, _ := ip.(net.IP)
	return address
}

// service returns the host name of the API, which resolves to the first controller.
func (n *node) service() string { return "weir." + n.namespace + ".svc" }

func (n *node) firstNATS() string {
	return "weir-nats-0.weir-nats." + n.namespace + ".svc.cluster.local"
}

func (n *node) secret(name string) map[string][]byte {
	var s struct{ Data map[string][]byte }
	n.cluster.Get(n.t, "/api/v1/namespaces/"+n.namespace+"/secrets/"+name, &s)
	return s.Data
}

// pods returns the commands of all workloads of a kind.
func (n *node) pods(group, plural string) (pods []*exec.Cmd) {
	var list struct{ Items []workload }
	n.cluster.Get(n.t, "/apis/"+group+"/v1/namespaces/"+n.namespace+"/"+plural, &list)
	for _, w := range list.Items {
		for i := range max(w.Spec.Replicas, 1) {
			name := fmt.Sprintf("%s-%d", w.Metadata.Name, i)
			n.last = net.IP{n.last[0], n.last[1], n.last[2], n.last[3] + 1}
			n.hosts.Store(name+"."+w.Spec.ServiceName+"."+n.namespace+".svc.cluster.local", n.last)
			if name == "weir-0" {
				n.hosts.Store(n.service(), n.last)
			}
			pods = append(pods, n.command(name, n.last.String(), w.Spec.Template.Spec))
		}
	}
	return pods
}

// run starts pods, and restarts those that exit until the test ends.
func (n *node) run(pods []*exec.Cmd) {
	for _, pod := range pods {
		output := make(chan []byte)
		go func() {
			var last []byte
			for backoff.Sleep(n.t.Context(), 200*time.Millisecond) {
				cmd := exec.CommandContext(n.t.Context(), pod.Path, pod.Args[1:]...)
				cmd.Env = pod.Env
				last, _ = cmd.CombinedOutput()
			}
			output <- last
		}()
		n.t.Cleanup(func() {
			if last := <-output; n.t.Failed() {
				n.t.Logf("%v\n%s", pod.Args[1:], last[max(len(last)-2000, 0):])
			}
		})
	}
}

// command returns the command of a pod, with its volumes in a temporary directory.
func (n *node) command(name, ip string, pod podSpec) *exec.Cmd {
	container, root := pod.Containers[0], n.t.TempDir()
	replacements := []string{"0.0.0.0", ip}
	mounts := map[string]string{}
	for _, m := range container.VolumeMounts {
		mounts[m.Name] = root + m.MountPath
		Must(n.t, os.MkdirAll(mounts[m.Name], 0o700))
		if m.MountPath != "/tmp" {
			replacements = append(replacements, m.MountPath, mounts[m.Name])
		}
	}
	env := []string{containerVariable + "=" + container.Name, addressVariable + "=" + ip, dnsVariable + "=" + n.dns.LocalAddr().String(), "HOME=" + root}
	for _, e := range container.Env {
		value := strings.NewReplacer(replacements...).Replace(e.Value) + map[string]string{"metadata.name": name, "status.podIP": ip}[e.ValueFrom.FieldRef.FieldPath]
		if from := e.ValueFrom.SecretKeyRef; from.Name != "" {
			value = string(n.secret(from.Name)[from.Key])
		}
		env, replacements = append(env, e.Name+"="+value), append(replacements, "$("+e.Name+")", value)
	}
	expand := strings.NewReplacer(replacements...).Replace
	for _, v := range pod.Volumes {
		files := map[string][]byte{}
		if v.Secret.SecretName != "" {
			files = n.secret(v.Secret.SecretName)
		} else if v.ConfigMap.Name != "" {
			var config struct{ Data map[string]string }
			n.cluster.Get(n.t, "/api/v1/namespaces/"+n.namespace+"/configmaps/"+v.ConfigMap.Name, &config)
			for file, text := range config.Data {
				files[file] = []byte(expand(text))
			}
		}
		for file, content := range files {
			Must(n.t, os.WriteFile(filepath.Join(mounts[v.Name], file), content, 0o600))
		}
	}
	var args []string
	for _, arg := range container.Args {
		args = append(args, expand(arg))
	}
	if args[0] == "kubernetes" {
		args = append(args, n.cluster.Flags(n.t, n.namespace, pod.ServiceAccountName)...)
	}
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = env
	return cmd
}

// weir runs a client command with the admin token.
func (n *node) weir(ca, input string, args ...string) (string, error) {
	cmd := exec.CommandContext(n.t.Context(), os.Args[0], args...)
	cmd.Env = []string{
		containerVariable + "=weir", dnsVariable + "=" + n.dns.LocalAddr().String(), "HOME=" + n.t.TempDir(),
		"WEIR_SERVER=https://" + n.service() + ":7070", "WEIR_TLS_CA=" + ca, "WEIR_TOKEN=" + string(n.secret("weir-tokens")["admin"]),
	}
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
