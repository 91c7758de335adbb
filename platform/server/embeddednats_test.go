package server

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/raftmeta"
)

func TestUnsafeNATSOptionsAreRejected(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"specified together":           func(o *Options) { o.NATSPeers = nil },
		"cannot be used with --nats":   func(o *Options) { o.NATSURL = "nats://a" },
		"three controllers":            func(o *Options) { o.RaftPeers = nil },
		"--blob":                       func(o *Options) { o.BlobURL = "" },
		"--tls-ca":                     func(o *Options) { o.Trust = "" },
		"--nats-listen a:4222 is open": func(o *Options) { o.Auth = auth.ModeAuto },
		"without TLS":                  func(o *Options) { o.TLS.Cert = "" },
	} {
		o := Options{
			DataDir: "data", BlobURL: "s3://bucket", Auth: auth.ModeOn, TLS: tlsfiles.Files{Cert: "cert"}, Trust: "ca", RaftPeers: make([]raftmeta.Peer, 3),
			NATSListen: "a:4222", NATSClusterListen: "a:6222", NATSPeers: []string{"a:6222", "b:6222", "c:6222"},
		}
		if _, err := o.normalize(); err != nil {
			t.Fatal(err)
		}
		change(&o)
		if _, err := o.normalize(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("expected %q, got %v", want, err)
		}
	}
}
