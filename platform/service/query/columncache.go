package query

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// maxCachedColumns limits the columns in a columnCache.
const maxCachedColumns = 1 << 18

// schemaVersion identifies everything in a namespace that the columns of a definition can depend on, apart from the schemas that
// are inferred. Unlike the revision of the catalog, it does not change with each checkpoint.
type schemaVersion [sha256.Size]byte

// columnCache contains the columns that only planning can determine, such as those of plain views. Clients read the columns of
// all views for many catalog queries about one table.
type columnCache struct {
	mu         sync.Mutex
	namespaces map[string]*cachedColumns
	size       int // the sum of their sizes
}

// cachedColumns contains the columns of one version of a namespace.
type cachedColumns struct {
	version schemaVersion
	byName  map[string][]*weirv1.QueryColumn
	size    int // the number of columns
}

func (c *columnCache) get(namespace string, version schemaVersion, name string) []*weirv1.QueryColumn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached := c.namespaces[namespace]; cached != nil && cached.version == version {
		return cached.byName[name]
	}
	return nil
}

// put replaces any other version of the namespace.
func (c *columnCache) put(namespace string, version schemaVersion, name string, columns []*weirv1.QueryColumn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.namespaces == nil || c.size+len(columns) > maxCachedColumns {
		c.namespaces, c.size = map[string]*cachedColumns{}, 0
	}
	cached := c.namespaces[namespace]
	if cached == nil || cached.version != version {
		if cached != nil {
			c.size -= cached.size
		}
		cached = &cachedColumns{version: version, byName: map[string][]*weirv1.QueryColumn{}}
		c.namespaces[namespace] = cached
	}
	added := len(columns) - len(cached.byName[name])
	cached.byName[name], cached.size, c.size = columns, cached.size+added, c.size+added
}

// schemaVersion returns the version of t.definitions and of the listed materialized views.
func (t *tables) schemaVersion() schemaVersion {
	h := sha256.New()
	for d := range t.definitions.Tables(t.namespace) {
		fmt.Fprintln(h, "definition", d.Kind, d.Name, d.Changed)
	}
	for _, v := range t.list() {
		fmt.Fprintln(h, "view", v.Name, v.Pipeline.Current.Graph)
	}
	for m := range t.definitions.Modules(t.namespace) {
		fmt.Fprintln(h, "module", m.Name, m.Changed)
	}
	for topic := range t.definitions.Topics(t.namespace) {
		fmt.Fprintln(h, "topic", topic.Name, topic.Incarnation)
	}
	for secret := range t.definitions.Secrets(t.namespace) {
		fmt.Fprintln(h, "secret", secret.Name)
	}
	return schemaVersion(h.Sum(nil))
}

// plannedColumns returns a function that plans the columns of a table or view with the definitions and the materialized views of
// listed, unless they are cached. The function returns nil if planning fails.
func (s *Service) plannedColumns(listed *tables) func(name string) []*weirv1.QueryColumn {
	version := sync.OnceValue(listed.schemaVersion)
	return func(name string) []*weirv1.QueryColumn {
		if columns := s.columns.get(listed.namespace, version(), name); columns != nil {
			return columns
		}
		t := s.tables(listed.ctx, listed.namespace)
		t.definitions, t.views.known, t.views.unread, t.views.listed = listed.definitions, listed.list(), listed.views.unread, true
		columns, err := s.describe(selectAll(t.namespace, name), t)
		if err != nil || t.infersColumns {
			return columns
		}
		for _, c := range columns {
			c.Name = strings.Clone(c.GetName()) // does not retain the script
		}
		s.columns.put(t.namespace, version(), name, columns)
		return columns
	}
}
