// Package hdfs stores objects and files in HDFS.
package hdfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	hadoop "github.com/colinmarc/hdfs/v2"

	"github.com/weirstream/weir/platform/store/blob"
)

const (
	defaultPort = "8020"
	dialTimeout = 10 * time.Second
	// ioTimeout limits a NameNode request, and one read or write of a file.
	ioTimeout    = time.Minute
	dirMode      = 0o755 // of the output of sinks
	storeDirMode = 0o700
	// hostnamesVariable corresponds to Hadoop's dfs.client.use.datanode.hostname.
	hostnamesVariable = "WEIR_HDFS_USE_DATANODE_HOSTNAME"
)

// Address is a parsed hdfs://[USER@]NAMENODE[:PORT][,NAMENODE...]/PATH.
type Address struct {
	User      string // empty: HADOOP_USER_NAME, or the user of the process
	NameNodes []string
	Root      string // the URL up to and including the slash before Path
	Path      string
	Kerberos  Kerberos // not part of the URL
}

// ParseAddress parses an HDFS URL. As in Hadoop, the path is not percent-decoded.
func ParseAddress(url string) (Address, error) {
	rest, ok := strings.CutPrefix(url, "hdfs://")
	authority, path, _ := strings.Cut(rest, "/")
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	a := Address{Root: "hdfs://" + authority + "/", Path: strings.TrimPrefix(path, "/")}
	if name, hosts, found := strings.Cut(authority, "@"); found {
		a.User, authority = name, hosts
	}
	if strings.Contains(a.User, ":") {
		return Address{}, errors.New("an HDFS URL cannot contain a password")
	}
	for host := range strings.SplitSeq(authority, ",") {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host += ":" + defaultPort
		}
		if name, _, err := net.SplitHostPort(host); !ok || err != nil || name == "" {
			return Address{}, fmt.Errorf("invalid HDFS URL %q: expected hdfs://[USER@]NAMENODE[:PORT]/PATH", url)
		}
		a.NameNodes = append(a.NameNodes, host)
	}
	if strings.Contains(path, ":") {
		return Address{}, fmt.Errorf("invalid HDFS URL %q: a path cannot contain a colon", url)
	}
	return a, nil
}

// Dialer opens connections to NameNodes and DataNodes.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// cluster opens a session for each operation. The client has no contexts and sends one request at a time, so a shared
// session could neither be canceled nor serve operations concurrently.
type cluster struct {
	Address
	dial      Dialer
	hostnames bool // DataNodes are addressed by name
	nodes     *dataNodes
}

func newCluster(a Address, dial Dialer) (cluster, error) {
	if a.User = cmp.Or(a.User, os.Getenv("HADOOP_USER_NAME")); a.User == "" && a.Kerberos.NameNode == "" {
		current, err := user.Current()
		if err != nil {
			return cluster{}, fmt.Errorf("cannot get the HDFS user: %w; set HADOOP_USER_NAME", err)
		}
		a.User = current.Username
	}
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	hostnames, err := strconv.ParseBool(cmp.Or(os.Getenv(hostnamesVariable), "false"))
	if err != nil {
		return cluster{}, fmt.Errorf("invalid value %q of %s: expected true or false", os.Getenv(hostnamesVariable), hostnamesVariable)
	}
	return cluster{a, dial, hostnames, new(dataNodes)}, nil
}

// session is a client whose connections close with its context.
type session struct {
	*hadoop.Client
	ctx     context.Context
	cancel  context.CancelFunc
	nodes   *dataNodes
	writing bool
}

func (c cluster) connect(ctx context.Context) (*session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var dialErr error // the client does not wrap it
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		dialing, done := context.WithTimeout(ctx, dialTimeout)
		defer done()
		conn, err := c.dial(dialing, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}
	s := &session{ctx: ctx, cancel: cancel, nodes: c.nodes}
	client, err := c.Kerberos.newClient(ctx, hadoop.ClientOptions{
		Addresses: c.NameNodes, User: c.User, NamenodeReadTimeout: ioTimeout, NamenodeWriteTimeout: ioTimeout, UseDatanodeHostname: c.hostnames,
		DatanodeDialFunc: func(_ context.Context, network, address string) (net.Conn, error) {
			if !s.writing || !c.nodes.requireProbes() {
				return dial(ctx, network, address)
			}
			return &pipelineConn{first: address, hostnames: c.hostnames,
				reachable: func(address string) bool { return c.nodes.probe(ctx, c.dial, address) },
				connect:   func(address string) (net.Conn, error) { return dial(ctx, network, address) },
			}, nil
		},
		NamenodeDialFunc: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
			conn, dialErr = dial(ctx, network, address)
			return conn, dialErr
		},
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("cannot connect to %s: %w", c.Root, cmp.Or(dialErr, err))
	}
	s.Client = client
	return s, nil
}

func (s *session) close() {
	s.Close()
	s.cancel()
}

// do runs an operation in its own session.
func (c cluster) do(ctx context.Context, operation func(*session) error) error {
	s, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer s.close()
	return s.translate(operation(s))
}

// translate converts an error of the client to those of package blob.
func (s *session) translate(err error) error {
	switch {
	case err == nil:
		return nil
	case s.ctx.Err() != nil:
		return s.ctx.Err()
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %w", blob.ErrNotFound, err)
	}
	var remote hadoop.Error
	if !errors.As(err, &remote) {
		return err
	}
	reason, _, _ := strings.Cut(remote.Message(), "\n") // a stack trace follows
	err = fmt.Errorf("%w: %s", err, reason)
	switch class := remote.Exception(); {
	case strings.HasSuffix(class, "QuotaExceededException"):
		return fmt.Errorf("%w: %w", blob.ErrFull, err)
	case strings.HasSuffix(class, ".AccessControlException"):
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	}
	return err
}

// open reads a range of a file; length -1 reads to the end.
func (c cluster) open(ctx context.Context, path string, offset, length int64) (io.ReadCloser, error) {
	s, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	f, err := s.Open(path)
	if err == nil {
		_, err = f.Seek(offset, io.SeekStart)
	}
	if err != nil {
		defer s.close()
		return nil, s.translate(err)
	}
	left := f.Stat().Size() - offset
	if length >= 0 {
		left = min(left, length)
	}
	return &reader{s, f, left}, nil
}

type reader struct {
	session *session
	file    *hadoop.FileReader
	left    int64
}

func (r *reader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if err := r.file.SetDeadline(time.Now().Add(ioTimeout)); err != nil {
		return 0, err
	}
	n, err := r.file.Read(p[:min(int64(len(p)), r.left)])
	if r.left -= int64(n); r.left == 0 {
		return n, nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, r.session.translate(err)
}

func (r *reader) Close() error {
	defer r.session.close()
	return r.file.Close()
}

// walk visits the entries whose keys start with prefix, in key order. The key of an entry is its path below root, with
// the last component replaced by name. walk descends into an entry if its key ends with a slash, and skips it if name
// returns an empty string. It reports whether it reached the end.
func (s *session) walk(root, dir, prefix string, name func(fs.FileInfo) string, visit func(key string, info fs.FileInfo) bool) (bool, error) {
	entries, err := s.ReadDir(root + dir)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return strings.Compare(name(a), name(b)) })
	for _, e := range entries {
		key, more := dir+name(e), true
		switch {
		case key == dir || !strings.HasPrefix(key, prefix):
		case strings.HasSuffix(key, "/"):
			more, err = s.walk(root, key, prefix, name, visit)
		default:
			more = visit(key, e)
		}
		if !more {
			return false, err
		}
	}
	return true, nil
}

// dirOf returns a key up to and including its last slash.
func dirOf(key string) string { return key[:strings.LastIndex(key, "/")+1] }
