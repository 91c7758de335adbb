package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxDamageShown limits the findings of each check of stored data.
const maxDamageShown = 20

// damageFindings collects the results of one check.
type damageFindings []rpc.Finding

func (d *damageFindings) add(hint, format string, args ...any) {
	if len(*d) < maxDamageShown {
		*d = append(*d, rpc.Finding{Severity: rpc.Error, Text: fmt.Sprintf(format, args...), Hint: hint})
	}
}

// or returns the findings, or else a finding that reports success.
func (d damageFindings) or(format string, args ...any) []rpc.Finding {
	if len(d) == 0 {
		return []rpc.Finding{{Severity: rpc.OK, Text: fmt.Sprintf(format, args...)}}
	}
	return d
}

// checkStreams reports the damage that the embedded NATS servers have found. With full, they first read all streams.
func (b *broker) checkStreams(full bool) rpc.Check {
	name, success := "streams", "no damage has been found in %d stream replicas; weir doctor --full reads them"
	if full {
		name, success = "stored topics", "%d stream replicas are intact"
	}
	return rpc.Check{Name: name, Full: full, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		var found damageFindings
		defects, replicas, err := b.embedded.Defects(ctx, full)
		for _, d := range defects {
			switch {
			case d.Behind:
				found = append(found, rpc.Finding{Severity: rpc.Warning, Text: fmt.Sprintf("stream %s on server %s: %s", d.Stream, d.Server, d.Cause),
					Hint: "keep the other servers running until this warning ends; if it persists, check that server's log"})
			case d.Consumer:
				found.add("restart the server; if that does not help, restore the consumer's directory, or remove it and create the consumer again", "stream %s: %s", d.Stream, d.Cause)
			case d.Stream == "":
				found.add("check the disk and the log of that server", "server %s: %s", d.Server, d.Cause)
			case d.Server == "":
				found.add("stop the server; then restore the file or correct its permissions, or run weir store repair to continue without the lost records",
					"stream %s is damaged: %s", d.Stream, d.Cause)
			default:
				found.add("the server copies a replicated stream from the others while both are running; check its disk and its log",
					"stream %s is damaged on server %s: %s", d.Stream, d.Server, d.Cause)
			}
		}
		if err != nil {
			found.add("check the servers' logs, then retry", "%v", err)
		}
		return found.or(success, replicas), nil
	}}
}

// checkStoredTopics verifies the records in NATS. An external server can only be asked to deliver them.
func (b *broker) checkStoredTopics() rpc.Check {
	if b.embedded != nil {
		return b.checkStreams(true)
	}
	return rpc.Check{Name: "stored topics", Full: true, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		found, count := b.eachShard("check the disk and the log of the NATS server, and restore the stream from a backup", func(shard jetstream.Topic) error {
			return jetstream.VerifyStream(ctx, b.nats.conn, shard)
		})
		return found.or("one replica of each of %d streams is readable", count), nil
	}}
}

// checkHistory verifies the archives of the tiered topics.
func (b *broker) checkHistory() rpc.Check {
	return rpc.Check{Name: "stored history", Full: true, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		var total int64
		found, _ := b.eachShard("restore the object from a backup or an earlier version in the object store", func(shard jetstream.Topic) error {
			if shard.Tiering == nil {
				return nil
			}
			bytes, err := jetstream.VerifyArchive(ctx, b.nats.conn, shard)
			total += bytes
			return err
		})
		return found.or("the history of all tiered topics is intact (%d MiB were read)", total>>20), nil
	}}
}

// eachShard collects the errors of verify, except those of topics that have been deleted in the meantime.
func (b *broker) eachShard(hint string, verify func(jetstream.Topic) error) (found damageFindings, count int) {
	for t := range b.raft.View().Topics("") {
		for _, shard := range topics.Convert(t).Shards() {
			err := verify(shard)
			now, exists := b.raft.View().Topic(t.Namespace, t.Name)
			if count++; err != nil && exists && now.Incarnation == t.Incarnation {
				found.add(hint, "topic %s: %v", catalog.Key(t.Namespace, t.Name), err)
			}
		}
	}
	return found, count
}

// checkCatalogFiles verifies this controller's copy of the catalog.
func (rn *raftNode) checkCatalogFiles() rpc.Check {
	return rpc.Check{Name: "catalog files", Do: func(context.Context) ([]rpc.Finding, error) {
		var found damageFindings
		hint := "run weir backup create now, because the controller may not start again; see docs/operate/damaged-data.md"
		if rn.options.clustersNATS() {
			hint = "restart this server, which then copies the catalog from the others"
		}
		if err := rn.Verify(); err != nil {
			found.add(hint, "%v", err)
		}
		return found.or("the Raft log and the newest snapshot are intact"), nil
	}}
}

// definitionObjects returns the digests of the job graphs, pipeline files and modules that a catalog refers to, by object name.
func definitionObjects(view *catalog.State) map[string]catalog.Digest {
	digests := map[string]catalog.Digest{}
	add := func(graph, file catalog.Digest) {
		digests[objects.Graph(graph)], digests[objects.File(file)] = graph, file
	}
	for p := range view.Pipelines("") {
		add(p.Current.Graph, p.Current.Spec)
	}
	for r := range view.PastRevisions("") {
		add(r.Revision.Graph, r.Revision.Spec)
	}
	for sp := range view.Savepoints() {
		add(sp.Graph, sp.Spec)
	}
	for m := range view.Modules("") {
		for _, v := range m.Versions {
			digests[modules.ObjectName(v.Digest.String())] = v.Digest
		}
	}
	maps.DeleteFunc(digests, func(_ string, d catalog.Digest) bool { return d.IsZero() })
	return digests
}

// checkDefinitions verifies the objects that are named by their content.
func (c *controllerRole) checkDefinitions() rpc.Check {
	return rpc.Check{Name: "stored definitions", Full: true, Do: func(ctx context.Context) ([]rpc.Finding, error) {
		var found damageFindings
		digests := definitionObjects(c.raft.View())
		for _, name := range slices.Sorted(maps.Keys(digests)) {
			content, err := blob.ReadRange(ctx, c.objects.store, name, 0, -1)
			if err == nil && sha256.Sum256(content) != [sha256.Size]byte(digests[name]) {
				err = errors.New("digest mismatch")
			}
			if err != nil && definitionObjects(c.raft.View())[name] == digests[name] {
				found.add("restore the object from a backup, or apply the pipeline or push the module again", "object %s: %v", name, err)
			}
		}
		return found.or("%d job graphs, pipeline files and modules are intact", len(digests)), ctx.Err()
	}}
}
