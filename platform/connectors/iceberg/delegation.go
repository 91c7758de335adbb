package iceberg

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/apache/iceberg-go/catalog/rest"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// A REST catalog can delegate access to a table's storage in two ways: it vends short-lived credentials, or it signs
// each S3 request on behalf of the client.

// The values of the X-Iceberg-Access-Delegation header.
const (
	VendedCredentials = "vended-credentials"
	RemoteSigning     = "remote-signing"
)

// SignsRemotely reports whether the storage properties from a catalog call for remote signing.
func SignsRemotely(properties map[string]string) bool {
	return strings.EqualFold(properties["s3.remote-signing-enabled"], "true") && properties["s3.access-key-id"] == ""
}

// storageAccess is the part of a catalog's response that grants access to a table's storage.
type storageAccess struct {
	Config      map[string]string        `json:"config"`
	Credentials []rest.StorageCredential `json:"storage-credentials"`
}

// properties returns the table's storage properties, on top of those of the catalog.
func (a storageAccess) properties(ofCatalog map[string]string) map[string]string {
	all := maps.Clone(ofCatalog)
	maps.Copy(all, a.Config)
	return all
}

// credentialFor returns the index of the credential with the longest prefix of a location, or -1.
func credentialFor(credentials []rest.StorageCredential, location string) int {
	best := -1
	for i, c := range credentials {
		if strings.HasPrefix(location, c.Prefix) && (best < 0 || len(c.Prefix) > len(credentials[best].Prefix)) {
			best = i
		}
	}
	return best
}

// credentialsAt returns the vended credentials of a table. Those for its own directory also serve the files that no
// prefix matches, such as files whose location has another spelling of the scheme.
func (a storageAccess) credentialsAt(table string) []rest.StorageCredential {
	if i := credentialFor(a.Credentials, strings.TrimSuffix(table, "/")+"/"); i >= 0 {
		return append(a.Credentials, rest.StorageCredential{Config: a.Credentials[i].Config})
	}
	return a.Credentials
}

// openStorage opens a bucket or container with properties that the catalog has provided.
func (p *places) openStorage(scheme, name string, lent map[string]string) (*bucket.Files, error) {
	switch scheme {
	case "gs":
		token := lent["gcs.oauth2.token"]
		if token == "" {
			return nil, fmt.Errorf("gs://%s requires credentials from the catalog, but the catalog did not provide gcs.oauth2.token", name)
		}
		return bucket.OpenGCSFiles(name, lent["gcs.service.host"], token, p.limits)
	case "abfs", "abfss", "wasb", "wasbs":
		container, host, _ := strings.Cut(name, "@")
		account, _, _ := strings.Cut(host, ".")
		sas := cmp.Or(lent["adls.sas-token."+host], lent["adls.sas-token."+account], lent["adls.sas-token"])
		if sas == "" {
			return nil, fmt.Errorf("%s://%s requires credentials from the catalog, but the catalog did not provide adls.sas-token.%s", scheme, name, host)
		}
		// The Blob API serves Data Lake Storage accounts too.
		return bucket.OpenAzureFiles(container, "https://"+strings.Replace(host, ".dfs.", ".blob.", 1), sas, p.limits)
	}
	files, err := p.bucket(name, lent)
	if err == nil && p.sign != nil && SignsRemotely(lent) {
		files.SignWith(func(r *http.Request, region string) error { return p.sign(r, region, lent) })
	}
	return files, err
}

// signRemotely has the catalog's signer sign an S3 request.
func (t *transport) signRemotely(req *http.Request, region string, properties map[string]string) error {
	base := cmp.Or(properties["signer.uri"], properties["s3.signer.uri"], properties["uri"], t.cfg.Address)
	address := cmp.Or(properties["signer.endpoint"], properties["s3.signer.endpoint"], "v1/aws/s3/sign")
	if !strings.Contains(address, "://") {
		address = strings.TrimSuffix(base, "/") + "/" + strings.TrimPrefix(address, "/")
	}
	var signed struct {
		URI     string              `json:"uri"`
		Headers map[string][]string `json:"headers"`
	}
	unsigned, err := json.Marshal(map[string]any{"region": region, "method": req.Method, "uri": req.URL.String(), "headers": req.Header})
	if err != nil {
		return err
	}
	status, response, err := t.send(req.Context(), http.MethodPost, address, unsigned)
	if err == nil && status != http.StatusOK {
		err = statusError(status, fmt.Errorf("%.300s", response))
	}
	if err != nil {
		return fmt.Errorf("remote signing: %w", err)
	}
	if err := json.Unmarshal(response, &signed); err != nil {
		return fmt.Errorf("%w: remote signing: invalid response: %w", connector.ErrPermanent, err)
	}
	if signed.URI != "" {
		u, err := url.Parse(signed.URI)
		if err != nil {
			return fmt.Errorf("remote signing: %w", err)
		}
		req.URL, req.Host = u, u.Host
	}
	for name, values := range signed.Headers {
		req.Header[http.CanonicalHeaderKey(name)] = values
	}
	return nil
}
