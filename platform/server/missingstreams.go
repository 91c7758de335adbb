package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// missingStreams returns the directory of the embedded NATS's streams if it is missing next to a catalog, or an empty string.
func missingStreams(dataDir string) string {
	nats := filepath.Join(dataDir, "nats")
	_, catalogErr := os.Stat(filepath.Join(dataDir, raftFolder, "raft.db"))
	if _, err := os.Stat(embednats.StreamsDir(nats)); catalogErr != nil || !errors.Is(err, fs.ErrNotExist) || embednats.IsClusterMember(nats) {
		return ""
	}
	return embednats.StreamsDir(nats)
}

// requireStreams keeps a single server from creating the topics of its catalog again without their records. If the streams are
// missing, it opens the catalog before NATS can create their directory.
func (c *controllerRole) requireStreams(ctx context.Context) error {
	o := &c.options
	dir := missingStreams(o.DataDir)
	if dir == "" || o.NATSURL != "" || o.AwaitJoin || len(o.RaftPeers) > 1 {
		return nil
	}
	if err := c.openCatalog(ctx); err != nil {
		return err
	}
	if err := c.raft.Ready(ctx); err != nil {
		return fmt.Errorf("failed while waiting for a leader: %w", err)
	}
	_, natsErr := os.Stat(filepath.Join(o.DataDir, "nats"))
	for t := range c.raft.View().Topics("") {
		if topics.Convert(t).Late && natsErr == nil { // its stream is created with its first record, and so is the directory
			continue
		}
		return fmt.Errorf("the directory %s is missing, but the catalog contains topics, such as %s; restore the directory nats from a copy, or specify --nats "+
			"if the topics are on an external server; to continue with empty topics, run weir store repair --data-dir %s --yes", dir, catalog.Key(t.Namespace, t.Name), o.DataDir)
	}
	return nil
}
