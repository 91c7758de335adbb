package all

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/file"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// bucketFields say how a bucket is reached. Their other names are those of Flink, Iceberg and Amazon's tools.
var bucketFields = []connector.Field{
	{Name: "endpoint", Also: []string{"s3.endpoint"}, Type: connector.Text, Doc: "The endpoint of an S3-compatible service, such as http://minio:9000 or https://ACCOUNT.r2.cloudflarestorage.com."},
	{Name: "region", Also: []string{"s3.region", "client.region"}, Type: connector.Text, Doc: "The region of the bucket. Defaults to the server's AWS_REGION. For Cloudflare R2, use auto."},
	{Name: "access_key", Also: []string{"s3.access-key", "s3.access-key-id", "aws_access_key_id"}, Type: connector.Text, Doc: "The access key ID. Defaults to the server's own credentials, found through the standard AWS credential chain."},
	{Name: "secret_key", Also: []string{"s3.secret-key", "s3.secret-access-key", "aws_secret_access_key"}, Type: connector.Secret, Doc: "The secret access key."},
	{Name: "session_token", Also: []string{"s3.session-token", "aws_session_token"}, Type: connector.Secret, Doc: "The session token of temporary credentials."},
	{Name: "anonymous", Type: connector.Flag, Doc: "Access a public bucket without credentials."},
	{Name: "path_style", Also: []string{"s3.path.style.access", "s3.path-style-access"}, Type: connector.Flag, Doc: "Put the bucket name in the URL path instead of the host name. Defaults to true for a custom endpoint."},
}

// splitBucket takes s3://BUCKET/KEY apart. Hadoop's schemes are the same.
func splitBucket(path string) (name, key string, ok bool) {
	scheme, rest, found := strings.Cut(path, "://")
	if !found || !slices.Contains([]string{"s3", "s3a", "s3n"}, scheme) {
		return "", path, false
	}
	name, key, _ = strings.Cut(rest, "/")
	return name, key, true
}

// checkPlace holds options against where the files are.
func checkPlace(spec connector.Spec, v connector.Values) error {
	path := v.Text("path")
	name, _, remote := splitBucket(path)
	reads := spec.Has("watch")
	switch {
	case remote && name == "":
		return spec.Fault("path", "the bucket name is missing: expected s3://BUCKET/DIRECTORY/")
	case !remote && strings.Contains(path, "://"):
		return spec.Fault("path", "unsupported scheme: expected a path on the server or s3://BUCKET/DIRECTORY/")
	case remote && !reads && !strings.HasSuffix(path, "/"):
		return spec.Fault("path", "objects in a bucket cannot be appended to: specify a directory, ending in /")
	case remote && v.Text("access_key") != "" && v.Text("secret_key") == "":
		return spec.Fault("secret_key", "this option is required with access_key")
	case reads && v.Duration("watch") > 0 && path == file.Stdio:
		return spec.Fault("watch", "standard input cannot be watched for new files")
	case reads && v.Flag("in_order") && v.Number("splits") > 1:
		return spec.Fault("in_order", "in_order requires a single task: remove the splits option")
	case reads && v.Number("splits") > maxLanes:
		return spec.Fault("splits", "at most %d tasks can share a directory", maxLanes)
	}
	if remote {
		return nil
	}
	for _, f := range bucketFields {
		if v.Has(f.Name) {
			return spec.Fault(f.Name, "this option applies only to buckets, but the path is local: use s3://BUCKET/DIRECTORY/")
		}
	}
	return nil
}

const maxLanes = 256

// bucketOf opens the bucket that a path names, and gives the rest of the path; nil: it names none.
func bucketOf(env connector.Env, v connector.Values) (*bucket.Files, string, error) {
	name, key, remote := splitBucket(v.Text("path"))
	if !remote {
		return nil, key, nil
	}
	files, err := openBucket(env, v, name, nil, false)
	return files, key, err
}

var errNothingLent = errors.New("a namespace with limits cannot use the server's credentials: set access_key and secret_key")

// openBucket opens a bucket. What the options leave out may be lent by somebody who knows it, under Iceberg's names.
// With unsigned, no credentials are loaded, because the caller has the requests signed elsewhere.
func openBucket(env connector.Env, v connector.Values, name string, lent map[string]string, unsigned bool) (*bucket.Files, error) {
	access := bucket.Access{
		Region: cmp.Or(v.Text("region"), lent["s3.region"], lent["client.region"]), Endpoint: cmp.Or(v.Text("endpoint"), lent["s3.endpoint"]), Anonymous: unsigned || v.Flag("anonymous"),
		KeyID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"),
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
		return nil, errNothingLent
	}
	return bucket.OpenFiles(name, access, bucket.Limits{Dial: env.Dial, Proxy: env.Proxy})
}

// withBuckets are options that came with them, and with folders that are watched.
var withBuckets = []string{"watch", "settle", "in_order", "splits", "compression", "success_after"}

// HasBuckets tells whether options of files ask for a bucket or a folder that is watched, or for what came
// with or after those: older workers do not know any of it.
func HasBuckets(kind string, options map[string]any) bool {
	if kind != File {
		return kind == historyName || kind == icebergName
	}
	for option := range options {
		if slices.Contains(withBuckets, option) {
			return true
		}
	}
	path, _ := options["path"].(string)
	partition, _ := options["partition"].(string)
	_, _, remote := splitBucket(path)
	return remote || strings.Contains(partition, "(")
}
