package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	apache "github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
)

// Catalog configures the connection to an Iceberg REST catalog.
type Catalog struct {
	Address   string // of the catalog, without /v1
	Warehouse string // selects a warehouse if the catalog has several
	Table     string // with its namespace: shop.sales
	// Credential is a client ID and a secret, separated by a colon, that the token server exchanges for a token. Token
	// is a fixed token.
	Credential, Token string
	TokenServer       string // if empty, the catalog issues tokens
	Scope             string
	// Sign, if set, signs requests for catalogs that require signatures instead of a token.
	Sign func(ctx context.Context, r *http.Request, body []byte) error
	// Delegation is VendedCredentials or RemoteSigning, or empty if the sink has its own storage credentials.
	Delegation string
	Client     *http.Client
}

// restCatalog accesses a table through the library's REST catalog client.
type restCatalog struct {
	transport
	name     table.Identifier
	location string // of a new table; if empty, the catalog chooses it
	files    *places

	connecting sync.Mutex
	client     *rest.Catalog     // nil until the first request
	properties map[string]string // of the catalog; set with client
}

func newRESTCatalog(cfg Catalog, location string, files *places) *restCatalog {
	r := &restCatalog{transport: transport{cfg: cfg, tokens: cfg.tokenSource()}, name: strings.Split(cfg.Table, "."), location: location, files: files}
	if cfg.Delegation != "" {
		files.sign = r.signRemotely
	}
	return r
}

// connect returns the client, and fetches the catalog's configuration on first use.
func (r *restCatalog) connect(ctx context.Context) (*rest.Catalog, error) {
	r.connecting.Lock()
	defer r.connecting.Unlock()
	if r.client != nil {
		return r.client, nil
	}
	var client *rest.Catalog
	x := &exchange{filter: r.filterConfig}
	err := r.call(ctx, x, func(ctx context.Context) (err error) {
		client, err = rest.NewCatalog(ctx, "weir", r.cfg.Address, rest.WithCustomTransport(&r.transport), rest.WithWarehouseLocation(r.cfg.Warehouse),
			rest.WithAdditionalProps(apache.Properties{"snapshot-loading-mode": string(rest.SnapshotModeRefs)}))
		return err
	})
	if x.status == http.StatusNotFound {
		return nil, fmt.Errorf("%w: no catalog was found at %s, or it has no warehouse %q: %w", connector.ErrPermanent, r.cfg.Address, r.cfg.Warehouse, err)
	}
	r.client = client
	return client, err
}

// filterConfig stores the catalog's configuration, and returns the part that the library may see, which only locates
// tables. Otherwise a catalog could set rest.sigv4-enabled, and the library would use the server's AWS credentials.
func (r *restCatalog) filterConfig(body []byte) ([]byte, error) {
	var config struct{ Defaults, Overrides map[string]string }
	if err := json.Unmarshal(body, &config); err != nil {
		return nil, err
	}
	r.properties = map[string]string{}
	maps.Copy(r.properties, config.Defaults)
	maps.Copy(r.properties, config.Overrides)
	routing := map[string]string{"uri": config.Overrides["uri"], "prefix": r.properties["prefix"], "namespace-separator": r.properties["namespace-separator"]}
	maps.DeleteFunc(routing, func(_, value string) bool { return value == "" })
	return json.Marshal(map[string]any{"overrides": routing})
}

// pathName returns the table's identifier for use in a URL. The library escapes only the namespace.
func (r *restCatalog) pathName() table.Identifier {
	last := len(r.name) - 1
	if !strings.ContainsAny(r.name[last], "%/") {
		return r.name
	}
	return append(r.name[:last:last], url.PathEscape(r.name[last]))
}

func (r *restCatalog) load(ctx context.Context) (*metadata, error) {
	return r.loadWith(ctx, &exchange{})
}

func (r *restCatalog) history(ctx context.Context) (*metadata, error) {
	return r.loadWith(ctx, &exchange{allSnapshots: true})
}

func (r *restCatalog) loadWith(ctx context.Context, x *exchange) (*metadata, error) {
	client, err := r.connect(ctx)
	if err != nil {
		return nil, err
	}
	// The library passes the storage properties only to its own file systems.
	var access storageAccess
	x.filter = func(body []byte) ([]byte, error) { return body, json.Unmarshal(body, &access) }
	var loaded *table.Table
	err = r.call(ctx, x, func(ctx context.Context) (err error) {
		loaded, err = client.LoadTable(ctx, r.pathName())
		return err
	})
	if x.status == http.StatusNotFound {
		return nil, errNoTable
	}
	if err != nil {
		return nil, err
	}
	r.files.lend(access.properties(r.properties), access.credentialsAt(loaded.Location())...)
	return newMetadata(loaded.Metadata())
}

func (r *restCatalog) create(ctx context.Context, columns *apache.Schema, spec apache.PartitionSpec) error {
	client, err := r.connect(ctx)
	if err != nil {
		return err
	}
	location, x := r.location, &exchange{}
	create := func(ctx context.Context) error {
		_, err := client.CreateTable(ctx, r.name, columns, catalog.WithPartitionSpec(&spec), catalog.WithLocation(location),
			catalog.WithProperties(apache.Properties{table.PropertyFormatVersion: strconv.Itoa(formatVersion)}))
		return err
	}
	if err = r.call(ctx, x, create); errors.Is(err, catalog.ErrNoSuchNamespace) {
		for depth := 1; depth < len(r.name); depth++ { // parents first
			err := r.call(ctx, &exchange{}, func(ctx context.Context) error {
				return client.CreateNamespace(ctx, r.name[:depth], apache.Properties{})
			})
			if err != nil && !errors.Is(err, catalog.ErrNamespaceAlreadyExists) {
				return err
			}
		}
		err = r.call(ctx, x, create)
	}
	if x.status == http.StatusBadRequest && location == "" { // Glue does not choose a location
		if location = r.defaultLocation(ctx, client); location != "" {
			err = r.call(ctx, x, create)
		}
	}
	if errors.Is(err, catalog.ErrTableAlreadyExists) {
		return nil
	}
	return err
}

// defaultLocation returns the table's directory within the location of its namespace, or an empty string if that is unknown.
func (r *restCatalog) defaultLocation(ctx context.Context, client *rest.Catalog) string {
	last := len(r.name) - 1
	var properties apache.Properties
	_ = r.call(ctx, &exchange{}, func(ctx context.Context) (err error) { // the caller reports the original error
		properties, err = client.LoadNamespaceProperties(ctx, r.name[:last])
		return err
	})
	if properties["location"] == "" {
		return ""
	}
	return strings.TrimSuffix(properties["location"], "/") + "/" + r.name[last]
}

func (r *restCatalog) commit(ctx context.Context, base *metadata, c table.TableCommit) error {
	client, err := r.connect(ctx)
	if err != nil {
		return err
	}
	x := &exchange{}
	err = r.call(ctx, x, func(ctx context.Context) error {
		_, _, err := client.CommitTable(ctx, r.pathName(), c.Requirements, c.Updates)
		return err
	})
	switch x.status {
	case http.StatusOK: // the metadata in the response is not needed, but the response must be the catalog's
		if !x.notJSON {
			return nil
		}
	case http.StatusConflict:
		return errConflict
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		// No requirement covers the sequence number. If a commit to another branch has taken it, the catalog
		// reports an invalid request instead of a conflict. Unity Catalog reports every conflict in this way.
		now, failed := r.load(ctx)
		if failed != nil {
			return failed
		}
		if now.LastSequenceNumber() != base.LastSequenceNumber() || now.uuid != base.uuid || now.LastUpdatedMillis() != base.LastUpdatedMillis() {
			return errConflict
		}
	case http.StatusNotFound:
		return fmt.Errorf("%w: the table no longer exists: %w", connector.ErrPermanent, err)
	}
	return err
}
