package backup

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/backup/archive"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/platform/topics/topicarchive"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A backup contains a topic's records as the archive of a tiered topic. Only that form keeps their sequences and times, to
// which the positions in savepoints refer.

// discardTimeout limits the deletion of records that a restore has not used.
const discardTimeout = 5 * time.Minute

// writeRecords must follow the savepoints, so that the records include all of their input.
func (s *Service) writeRecords(ctx context.Context, w *archive.Writer, c *archive.Catalog, set *savepointSet) error {
	for i, entry := range c.Topics {
		t, _ := set.view.Topic(entry.Namespace, entry.Name)
		for stream := 0; entry.Records && stream < max(t.Streams, 1); stream++ {
			key := catalog.Key(t.Namespace, t.Name)
			set.out.doing("writing the records of topic %s", key)
			err := s.options.Topics.Export(ctx, t, stream, func(_ context.Context, name string, content []byte) error { return w.Records(i, stream, name, content) })
			if err != nil {
				return fmt.Errorf("records of topic %s: %w", key, err)
			}
		}
	}
	return nil
}

// stagedRecords are the objects of one topic that a restore has written.
type stagedRecords struct {
	id      string
	roots   []string
	objects []string
	entered bool // the catalog may refer to them
}

// Staging reports whether a running restore is writing the archive with an ID.
func (s *Service) Staging(id string) bool {
	_, ok := s.staging.Load(id)
	return ok
}

func (r *restoring) stageRecords(ctx context.Context, t *archive.Topic, stream int, name string, content []byte) error {
	if only := r.request.GetOnlyNamespace(); only != "" && only != t.Namespace {
		return nil
	}
	key := catalog.Key(t.Namespace, t.Name)
	if r.records[key] == nil {
		r.records[key] = &stagedRecords{id: topics.NewArchiveID(), roots: make([]string, max(t.Streams, 1))}
		r.service.staging.Store(r.records[key].id, true)
	}
	staged := r.records[key]
	if staged.roots[stream] = name; r.request.GetDryRun() { // the last object is the root
		return nil
	}
	name = jetstream.ArchiveDir(staged.id, stream) + name
	staged.objects = append(staged.objects, name)
	_, err := blob.PutBytes(ctx, r.service.options.Archives, name, content)
	return err
}

func (r *restoring) releaseRecords() {
	ctx, cancel := context.WithTimeout(context.Background(), discardTimeout)
	defer cancel()
	for _, staged := range r.records {
		for i := 0; !staged.entered && i < len(staged.objects); i++ {
			_ = r.service.options.Archives.Delete(ctx, staged.objects[i]) // weir doctor reports what remains
		}
		r.service.staging.Delete(staged.id)
	}
}

// attachHistory continues the archive that a topic's existing streams refer to.
func (p *plan) attachHistory(ctx context.Context, t *restoredTopic, c *catalog.CreateTopic) {
	id, roots, err := jetstream.StreamTiering(ctx, p.r.service.options.Topics.Conn(), topics.Convert(t.topic))
	switch {
	case err != nil:
		p.bad = append(p.bad, problem.Hint(err, "the topic's streams exist, and their history is in the object store of the original cluster; use that store, "+
			"or copy its %s* directories to this one", catalog.ArchivePrefix))
	case id == "":
		c.Tiering = nil
	default:
		c.Tiering = new(*cmp.Or(c.Tiering, &catalog.Tiering{}))
		c.Tiering.ID, c.Tiering.Roots, c.Tiering.Converted = id, roots, true
		p.notes = append(p.notes, "topic "+c.Name+" is tiered, and fills up until this cluster owns its streams; when the old cluster has stopped, run weir store claim --takeover")
	}
}

// recoverHistory gives a topic without streams the records in the backup, or the history that remains in the object store if
// that is newer. It returns a description, which is empty if neither exists.
func (p *plan) recoverHistory(ctx context.Context, t *archive.Topic, out *restoredTopic, c *catalog.CreateTopic) (note string, err error) {
	staged := p.r.records[catalog.Key(t.Namespace, t.Name)]
	if staged == nil && t.Tiering == nil {
		return "", nil
	}
	c.Tiering = new(*cmp.Or(t.Tiering, &catalog.Tiering{}))
	c.Tiering.Roots = make([]string, min(max(t.Streams, 1), jetstream.MaxStreams))
	var newer, older bool // than the backup, in any stream
	for i := 0; t.Tiering != nil && i < len(c.Tiering.Roots); i++ {
		if c.Tiering.Roots[i], err = topicarchive.NewStore(p.r.service.options.Archives).Newest(ctx, jetstream.ArchiveDir(t.Tiering.ID, i)); err != nil {
			return "", fmt.Errorf("cannot list the history of topic %s: %w", t.Name, err)
		}
		var saved uint64
		if staged != nil {
			_, saved = topicarchive.ParseName(staged.roots[i])
		}
		_, stored := topicarchive.ParseName(c.Tiering.Roots[i])
		newer, older = newer || stored > saved, older || stored < saved
	}
	switch {
	case newer && !older:
		c.Incarnation, out.empty, out.truncated = t.Incarnation, false, true
		return "its history is in the object store, but any newer records were lost with stream " + t.Stream, nil
	case staged == nil:
		c.Tiering.ID, c.Tiering.Roots = topics.NewArchiveID(), nil
		return "", nil
	case newer:
		p.notes = append(p.notes, fmt.Sprintf("%s/ in the object store has records of topic %s that are newer than the backup; weir store clean would delete them", t.Tiering.ID, t.Name))
	}
	c.Tiering.ID, c.Tiering.Roots, c.Incarnation, out.empty, out.restored = staged.id, staged.roots, t.Incarnation, false, true
	return "its records are restored to the object store, so the topic is tiered", nil
}
