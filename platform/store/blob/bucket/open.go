package bucket

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/weirstream/weir/platform/store/blob"
)

// OpenGCS opens gs://BUCKET/PREFIX. Of the query it knows anonymous and endpoint.
// Credentials are Google's application default ones.
func OpenGCS(ctx context.Context, u *url.URL, limits Limits) (*Store, error) {
	limits = limits.normalize()
	q := u.Query()
	anonymous, err := flag(q, "anonymous")
	if err != nil {
		return nil, err
	}
	base, err := googleBase(q.Get("endpoint"))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", where(u), err)
	}
	q.Del("endpoint")
	if err := unknown(u, q, "anonymous, endpoint"); err != nil {
		return nil, err
	}
	const access = "set GOOGLE_APPLICATION_CREDENTIALS to a key file, or run gcloud auth application-default login, or attach a service " +
		"account to the machine"
	g := &googleCloud{wire: wire{client: limits.client(), limits: limits}, base: *base, bucket: u.Host}
	g.sign, g.judge = g.show, g.refusal
	if !anonymous {
		// Tokens are fetched again for as long as the store is open.
		life := context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, g.client)
		credentials, err := google.FindDefaultCredentials(life, "https://www.googleapis.com/auth/cloud-platform")
		if err != nil {
			return nil, fmt.Errorf("open %s: no credentials: %w: %s", where(u), err, access)
		}
		g.tokens = credentials.TokenSource
	}
	return open(u, limits, g, access)
}

// googleBase is the interface's URL: as named, that of an emulator, or Google's own.
func googleBase(endpoint string) (*url.URL, error) {
	if endpoint == "" {
		endpoint = os.Getenv("STORAGE_EMULATOR_HOST")
		if endpoint != "" && !strings.Contains(endpoint, "://") {
			endpoint = "http://" + endpoint
		}
	}
	if endpoint == "" {
		universe := os.Getenv("GOOGLE_CLOUD_UNIVERSE_DOMAIN")
		if universe == "" {
			universe = "googleapis.com"
		}
		endpoint = "https://storage." + universe
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	base, err := url.Parse(endpoint)
	if err == nil && base.Host == "" {
		err = fmt.Errorf("invalid endpoint URL %s", endpoint)
	}
	if err == nil && strings.Trim(base.Path, "/") == "" {
		base.Path = "/storage/v1"
	}
	return base, err
}

// open makes the store of a bucket.
func open(u *url.URL, limits Limits, c cloud, access string) (*Store, error) {
	prefix := strings.Trim(u.Path, "/")
	if prefix != "" {
		if err := blob.CheckName(prefix); err != nil {
			return nil, fmt.Errorf("open %s: invalid prefix: %w", where(u), err)
		}
		prefix += "/"
	}
	return &Store{cloud: c, prefix: prefix, limits: limits, where: where(u),
		say: words{access: access, rights: "read, write, list and delete", region: "add ?region="}}, nil
}

// where is a URL without its query, which may hold what is nobody's business.
func where(u *url.URL) string { return u.Scheme + "://" + u.Host + u.Path }

// flag takes a boolean out of a query.
func flag(q url.Values, name string) (bool, error) {
	v := q.Get(name)
	q.Del(name)
	if v == "" {
		return false, nil
	}
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, fmt.Errorf("%s=%s: expected true or false", name, v)
	}
	return b, nil
}

func unknown(u *url.URL, q url.Values, known string) error {
	for name := range q {
		return fmt.Errorf("open %s: unknown parameter %q; the supported parameters are %s", where(u), name, known)
	}
	return nil
}
