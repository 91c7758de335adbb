// Package bucketoptions defines the options that connectors use to access an S3 bucket.
package bucketoptions

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Fields are the options. Their aliases are the names used by Flink, Iceberg and the AWS tools.
var Fields = append([]connector.Field{
	{Name: "endpoint", Also: []string{"s3.endpoint"}, Type: connector.Text, Role: connector.RoleAddress, Doc: "The endpoint of an S3-compatible service, such as http://minio:9000 or https://ACCOUNT.r2.cloudflarestorage.com."},
	{Name: "region", Also: []string{"s3.region", "client.region"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The region of the bucket. Defaults to the server's AWS_REGION. For Cloudflare R2, use auto."},
	{Name: "access_key", Also: []string{"s3.access-key", "s3.access-key-id", "aws_access_key_id"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The access key ID. Defaults to the server's own credentials, found through the standard AWS credential chain."},
	{Name: "secret_key", Also: []string{"s3.secret-key", "s3.secret-access-key", "aws_secret_access_key"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The secret access key."},
	{Name: "session_token", Also: []string{"s3.session-token", "aws_session_token"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The session token of temporary credentials."},
	{Name: "anonymous", Type: connector.Flag, Role: connector.RoleAccess, Doc: "Access a public bucket without credentials."},
	{Name: "path_style", Also: []string{"s3.path.style.access", "s3.path-style-access"}, Type: connector.Flag, Role: connector.RoleAccess, Doc: "Use path-style access, which puts the " +
		"bucket name in the URL path instead of the host name. Defaults to true for a custom endpoint."},
}, PolicyFields...)

// Split returns the bucket and the key of s3://BUCKET/KEY. It also accepts Hadoop's schemes s3a and s3n.
func Split(path string) (name, key string, ok bool) {
	scheme, rest, found := strings.Cut(path, "://")
	if !found || !slices.Contains([]string{"s3", "s3a", "s3n"}, scheme) {
		return "", path, false
	}
	name, key, _ = strings.Cut(rest, "/")
	return name, key, true
}

// ErrServerCredentials rejects the use of the server's AWS identity by a namespace with limits.
var ErrServerCredentials = errors.New("a namespace that is not listed in --share-credentials cannot use the server's credentials: set access_key and secret_key")

// Open opens a bucket. lent holds storage properties from a catalog, under Iceberg's names, which apply where the
// options are not set. With unsigned, no credentials are loaded, because the caller has requests signed elsewhere.
func Open(env connector.Env, v connector.Values, name string, lent map[string]string, unsigned bool) (*bucket.Files, error) {
	policy, err := policyOf(v, lent)
	if err != nil {
		return nil, err
	}
	access := bucket.Access{
		Region: cmp.Or(v.Text("region"), lent["s3.region"], lent["client.region"]), Endpoint: cmp.Or(v.Text("endpoint"), lent["s3.endpoint"]), Anonymous: unsigned || v.Flag("anonymous"),
		KeyID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"), Policy: policy,
	}
	if access.KeyID == "" && !access.Anonymous {
		access.KeyID, access.Secret, access.Session = lent["s3.access-key-id"], lent["s3.secret-access-key"], lent["s3.session-token"]
	}
	if v.Has("path_style") {
		access.PathStyle = new(v.Flag("path_style"))
	} else if lent["s3.path-style-access"] != "" {
		access.PathStyle = new(lent["s3.path-style-access"] == "true")
	}
	if env.Guest && access.KeyID == "" && !access.Anonymous {
		return nil, ErrServerCredentials
	}
	return bucket.OpenFiles(name, access, bucket.Limits{Dial: env.Dial, Proxy: env.Proxy})
}
