package backup

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/service/backup/archive"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Migration is what an upgrade does to a pipeline.
type Migration struct {
	Namespace string `json:"namespace"`
	Pipeline  string `json:"pipeline"`
	// Route is "none" for a pipeline of this version.
	Route  migrate.Route `json:"route"`
	Reason string        `json:"reason,omitempty"`
}

// Migrations reads a backup, and returns the migration of each pipeline.
func Migrations(in io.Reader) ([]Migration, error) {
	objects := map[archive.Kind]map[catalog.Digest][]byte{archive.Graphs: {}, archive.Specs: {}, archive.Manifests: {}}
	summary, err := archive.Read(in, archive.Visit{Object: func(kind archive.Kind, d catalog.Digest, b []byte) error {
		if objects[kind] != nil {
			objects[kind][d] = slices.Clone(b)
		}
		return nil
	}})
	if err != nil {
		return nil, err
	}
	all := []Migration{}
	for i := range summary.Catalog.Pipelines {
		w := archivedWorld{summary.Catalog, &summary.Catalog.Pipelines[i], objects[archive.Manifests]}
		choice, err := w.choose(objects[archive.Graphs][w.pipeline.Revision.Graph], objects[archive.Specs][w.pipeline.Revision.Spec])
		if err != nil {
			return nil, fmt.Errorf("pipeline %s: %w", catalog.Key(w.pipeline.Namespace, w.pipeline.Name), err)
		}
		m := Migration{Namespace: w.pipeline.Namespace, Pipeline: w.pipeline.Name, Route: choice.Route}
		if choice.Reason != nil {
			m.Reason = choice.Reason.Error()
		}
		all = append(all, m)
	}
	return all, nil
}

// archivedWorld is the planner.World of a pipeline in a backup.
type archivedWorld struct {
	catalog   *archive.Catalog
	pipeline  *archive.Pipeline
	manifests map[catalog.Digest][]byte
}

func (w archivedWorld) choose(graph, text []byte) (migrate.Choice, error) {
	g, err := migrate.DecodeGraph(graph)
	if err != nil || !migrate.IsFormer(g) {
		return migrate.Choice{Route: "none"}, err
	}
	return deploy.Preview{World: w, Namespace: w.pipeline.Namespace, Graph: g, ModuleName: w.moduleName}.Choose(migrate.Text(text), (*frontend.Script).Compile)
}

func (w archivedWorld) moduleName(digest string) string {
	for _, m := range w.catalog.Modules {
		if m.Namespace == w.pipeline.Namespace && slices.ContainsFunc(m.Versions, func(v archive.ModuleVersion) bool { return v.Digest.String() == digest }) {
			return m.Name
		}
	}
	return ""
}

func (w archivedWorld) Module(name string) (planner.Module, bool) {
	name, _, _ = strings.Cut(name, "@")
	for _, m := range w.catalog.Modules {
		for _, v := range slices.Backward(m.Versions) {
			if m.Namespace == w.pipeline.Namespace && m.Name == name && slices.Contains(w.pipeline.Revision.Modules, v.Digest) {
				parsed, err := manifest.Parse(w.manifests[v.Digest])
				return planner.Module{Name: name, Digest: v.Digest.String(), Manifest: parsed}, err == nil
			}
		}
	}
	return planner.Module{}, false
}

func (w archivedWorld) Topic(name string) (jetstream.Topic, bool) {
	for i := range w.catalog.Topics {
		if t := &w.catalog.Topics[i]; t.Namespace == w.pipeline.Namespace && t.Name == name {
			return jetstream.Topic{Namespace: t.Namespace, Name: name, Partitions: t.Partitions}.Normalize(), true
		}
	}
	return jetstream.Topic{}, false
}

func (archivedWorld) HasSecret(string) bool { return true }
func (archivedWorld) ModuleNames() []string { return nil }
func (archivedWorld) TopicNames() []string  { return nil }
