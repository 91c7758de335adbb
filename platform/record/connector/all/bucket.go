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
	{Name: "endpoint", Also: []string{"s3.endpoint"}, Type: connector.Text, Doc: "Of a bucket that is not Amazon's, where its server is: http://minio:9000, https://ACCOUNT.r2.cloudflarestorage.com."},
	{Name: "region", Also: []string{"s3.region", "client.region"}, Type: connector.Text, Doc: "The bucket's region; what AWS_REGION says to the server if left out. R2 calls it auto."},
	{Name: "access_key", Also: []string{"s3.access-key", "s3.access-key-id", "aws_access_key_id"}, Type: connector.Text, Doc: "The id of the key that opens the bucket. Without one the server's own credentials do, found as Amazon's tools find them."},
	{Name: "secret_key", Also: []string{"s3.secret-key", "s3.secret-access-key", "aws_secret_access_key"}, Type: connector.Secret, Doc: "The key itself."},
	{Name: "session_token", Also: []string{"s3.session-token", "aws_session_token"}, Type: connector.Secret, Doc: "What belongs to a key that is good for some hours only."},
	{Name: "anonymous", Type: connector.Flag, Doc: "The bucket is open to everybody."},
	{Name: "path_style", Also: []string{"s3.path.style.access", "s3.path-style-access"}, Type: connector.Flag, Doc: "Whether the bucket's name stands behind the endpoint's, rather than before it; so it does at any endpoint that is named, if left out."},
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
		return spec.Fault("path", "it names no bucket: write s3://BUCKET/FOLDER/")
	case !remote && strings.Contains(path, "://"):
		return spec.Fault("path", "files are on the server's disks, or in a bucket: s3://BUCKET/FOLDER/")
	case remote && !reads && !strings.HasSuffix(path, "/"):
		return spec.Fault("path", "a bucket takes whole files: name a folder, which ends in /")
	case remote && v.Text("access_key") != "" && v.Text("secret_key") == "":
		return spec.Fault("secret_key", "it belongs to access_key")
	case reads && v.Duration("watch") > 0 && path == file.Stdio:
		return spec.Fault("watch", "standard input has no new files")
	case reads && v.Flag("in_order") && v.Number("splits") > 1:
		return spec.Fault("in_order", "one task reads what is in order: leave splits out")
	case reads && v.Number("splits") > maxLanes:
		return spec.Fault("splits", "at most %d tasks share a folder", maxLanes)
	}
	if remote {
		return nil
	}
	for _, f := range bucketFields {
		if v.Has(f.Name) {
			return spec.Fault(f.Name, "it is for a bucket, and the path is of the server's disks: write s3://BUCKET/FOLDER/")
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

var errNothingLent = errors.New("the namespace has limits, so the server lends it no credentials of its own: set access_key and secret_key")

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
