package server

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/localuser"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/raftmeta"
)

// raftProtocol is the ALPN name of Raft connections, so that no port accepts the clients of another.
const raftProtocol = "weir-raft"

// raftAuth is how controllers authenticate each other on the Raft port.
type raftAuth int

const (
	raftOpen         raftAuth = iota
	raftCertificates          // mutual TLS with certificates from a CA
	raftSecretsKey            // mutual TLS with a key that is derived from the secrets key
	raftUserKey               // mutual TLS with a key that the processes of one user share
	raftOwner                 // plain TCP from processes of the same user
)

func (o *Options) raftAuth() raftAuth {
	switch {
	case o.TLS.CA != "" || o.RaftTLS:
		return raftCertificates
	case o.RaftListen == "" || o.Auth == auth.ModeOff:
		return raftOpen
	case auth.Exposed(o.RaftListen):
		return raftSecretsKey
	case o.Auth == auth.ModeOn || !localuser.NamesPeers:
		return raftUserKey
	}
	return raftOwner
}

func (o *Options) checkRaftAuth() error {
	switch {
	case o.raftAuth() == raftSecretsKey && o.SecretsKeyFile == "":
		return fmt.Errorf("--raft-listen %s is open to the network without authentication; start all controllers with the same --secrets-key-file, or with --raft-tls", o.RaftListen)
	case o.RaftTLS && o.TLS.CA == "" && (o.TLS.Cert == "" || o.Trust == ""):
		return errors.New("--raft-tls requires --tls-cert, --tls-key and --tls-ca")
	}
	return nil
}

// protectRaft sets the options that restrict the Raft port to other controllers.
func (rn *raftNode) protectRaft(o *raftmeta.Options) error {
	var key []byte
	var err error
	switch rn.options.raftAuth() {
	case raftOpen:
		return nil
	case raftOwner:
		o.Admit = localuser.IsOwner
		return nil
	case raftCertificates:
		files := rn.tls
		if rn.options.TLS.CA == "" {
			files = rn.trust
		}
		config, err := files.ServerConfig(raftProtocol)
		o.TLS = &raftmeta.TLS{Server: config, Dial: files.Dialer(new(net.Dialer), raftProtocol)}
		return err
	case raftSecretsKey:
		key, err = os.ReadFile(rn.options.SecretsKeyFile)
	case raftUserKey:
		key, err = localuser.SharedKey()
	}
	if err != nil {
		return fmt.Errorf("cannot read the key of the Raft port: %w", err)
	}
	config, err := tlsfiles.SharedKeyConfig(bytes.TrimSpace(key), raftProtocol)
	o.TLS = &raftmeta.TLS{Server: config, Dial: (&tls.Dialer{Config: config}).DialContext}
	return err
}
