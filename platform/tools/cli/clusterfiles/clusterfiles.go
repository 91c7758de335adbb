// Package clusterfiles writes the certificates, keys and configuration files of a three-server cluster. It only creates
// missing files, so it can be run again after an interruption or to renew a certificate.
package clusterfiles

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

const (
	servers         = 3
	secretsKeyBytes = 32

	// APIPort is the port of the API and the console.
	APIPort   = "7070"
	raftPort  = "7080"
	natsPort  = "4222"
	routePort = "6222"
)

var hostName = lazyregexp.New(`^[a-zA-Z0-9]([a-zA-Z0-9.-]{0,251}[a-zA-Z0-9])?$`)

// Options describe a cluster.
type Options struct {
	Hosts   []string // names or IP addresses
	BlobURL string
	// ConfigDir and DataDir are directories on each host.
	ConfigDir, DataDir string
}

// Validate returns an error if the options do not describe a cluster.
func (o Options) Validate() error {
	if distinct := slices.Compact(slices.Sorted(slices.Values(o.Hosts))); len(distinct) != servers || len(o.Hosts) != servers {
		return fmt.Errorf("--hosts requires %d different hosts, got %q", servers, o.Hosts)
	}
	for _, host := range o.Hosts {
		if ip := net.ParseIP(host); ip.IsUnspecified() || ip == nil && !hostName.MatchString(host) {
			return fmt.Errorf("invalid host %q: expected a host name or an IP address, without a port", host)
		}
	}
	if o.BlobURL == "" {
		return errors.New("--blob is required")
	}
	return nil
}

// NodeID returns the ID of the server on Hosts[i], which is also the name of its subdirectory.
func NodeID(i int) string { return fmt.Sprintf("node-%d", i+1) }

// Result lists files by their names in the directory.
type Result struct {
	Created []string
	// Different are existing configuration files that do not match the options.
	Different []string
}

// Write creates the files that dir does not contain yet.
func Write(dir string, o Options) (Result, error) {
	if err := o.Validate(); err != nil {
		return Result{}, err
	}
	d := &directory{path: dir}
	ca := d.keyPair("ca", caTemplate(), nil)
	token := d.ensure("admin.token", func() ([]byte, error) { return []byte(auth.NewToken().Reveal() + "\n"), nil })
	key := d.ensure("secrets.key", func() ([]byte, error) {
		key := make([]byte, secretsKeyBytes)
		_, err := rand.Read(key)
		return []byte(base64.StdEncoding.EncodeToString(key) + "\n"), err
	})
	for i, host := range o.Hosts {
		node := NodeID(i) + "/"
		d.share(node+"ca.pem", ca.pem)
		d.share(node+"secrets.key", key)
		d.share(node+"tokens", append([]byte("admin "), token...))
		d.keyPair(node+"node", serverTemplate(host), &ca)
		config, err := yaml.Marshal(o.flags(i))
		if stored := d.ensure(node+"weir.yaml", func() ([]byte, error) { return config, err }); !bytes.Equal(stored, config) {
			d.Different = append(d.Different, node+"weir.yaml")
		}
	}
	return d.Result, d.err
}

// flags returns the configuration of weir server for Hosts[i].
func (o Options) flags(i int) map[string]any {
	var peers, routes []string
	for j, host := range o.Hosts {
		peers, routes = append(peers, NodeID(j)+"="+net.JoinHostPort(host, raftPort)), append(routes, net.JoinHostPort(host, routePort))
	}
	address := func(port string) string { return net.JoinHostPort(o.Hosts[i], port) }
	file := func(name string) string { return path.Join(o.ConfigDir, name) }
	return map[string]any{
		"node-id": NodeID(i), "data-dir": o.DataDir, "blob": o.BlobURL, "listen": address(APIPort), "advertise": address(APIPort),
		"auth": "on", "initial-tokens": file("tokens"), "secrets-key-file": file("secrets.key"),
		"tls-cert": file("node.pem"), "tls-key": file("node.key"), "tls-ca": file("ca.pem"),
		"raft-listen": address(raftPort), "raft-tls": true, "peers": peers,
		"nats-cluster-listen": address(routePort), "nats-peers": routes, "nats-listen": address(natsPort),
	}
}

// directory creates files. After the first error, its methods do nothing.
type directory struct {
	Result
	path string
	err  error
}

// ensure returns the contents of a file, which it generates if the file is missing.
func (d *directory) ensure(name string, generate func() ([]byte, error)) []byte {
	if d.err != nil {
		return nil
	}
	file := filepath.Join(d.path, name)
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		if data, err = generate(); err == nil {
			err = durable.MkdirAll(filepath.Dir(file), 0o700)
		}
		if err == nil {
			err = durable.Create(file, bytes.NewReader(data), 0o600)
			d.Created = append(d.Created, name)
		}
	}
	if err == nil && len(data) == 0 {
		err = errors.New("the file is empty; restore or delete it")
	}
	d.fail(name, err)
	return data
}

// share creates a file that must be the same on all servers.
func (d *directory) share(name string, data []byte) {
	if !bytes.Equal(data, d.ensure(name, func() ([]byte, error) { return data, nil })) {
		d.fail(name, errors.New("the file does not match the keys in its parent directory; restore the original files there"))
	}
}

func (d *directory) fail(name string, err error) {
	if d.err == nil && err != nil {
		d.err = fmt.Errorf("%s: %w", filepath.Join(d.path, name), err)
	}
}
