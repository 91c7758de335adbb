package embednats

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
)

const (
	// memberFile contains the name under which the directory has joined a cluster.
	memberFile = "cluster-member"
	// memberCopySuffix names a copy of memberFile next to the directory, which also outlasts the loss of the whole directory.
	memberCopySuffix = ".member"
)

func memberFiles(dataDir string) (original, duplicate string) {
	return filepath.Join(dataDir, memberFile), filepath.Clean(dataDir) + memberCopySuffix
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// IsClusterMember reports whether a data directory has joined a cluster.
func IsClusterMember(dataDir string) bool {
	original, duplicate := memberFiles(dataDir)
	return exists(original) || exists(duplicate)
}

// ensureMembership joins the cluster with an empty directory, and rejects a directory that was written in another mode.
// JetStream would delete the streams of a single server, or change one replica without the others.
func ensureMembership(ctx context.Context, o Options) error {
	original, duplicate := memberFiles(o.DataDir)
	streams, joined := filepath.Join(o.DataDir, server.JetStreamStoreDir), IsClusterMember(o.DataDir)
	hasName := func(path string) bool {
		name, err := os.ReadFile(path)
		return err == nil && string(name) == o.Name
	}
	switch {
	case joined && (o.Cluster == nil || !hasName(original) && !hasName(duplicate)):
		name, err := os.ReadFile(original)
		if err != nil {
			if name, _ = os.ReadFile(duplicate); name == nil {
				return err
			}
		}
		return fmt.Errorf("%s belongs to server %q of a NATS cluster; start it with that --node-id and with --nats-peers, or correct the node ID in %s", o.DataDir, name, original)
	case o.Cluster == nil:
		return nil
	case !joined && exists(streams):
		return fmt.Errorf("%s contains the streams of a single server, which cannot join a cluster; use an empty data directory", o.DataDir)
	case !joined || exists(duplicate) && !exists(streams):
		if err := awaitAdmission(ctx, o, joined); err != nil {
			return fmt.Errorf("cannot join the NATS cluster: %w", err)
		}
	}
	// The copy is written last, so that it proves that the directory of the streams has existed.
	for _, step := range [][2]string{{o.DataDir, original}, {streams, duplicate}} {
		err := durable.MkdirAll(step[0], 0o750)
		if err == nil && !hasName(step[1]) {
			err = durable.Replace(step[1], strings.NewReader(o.Name), 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
