package file

import (
	"errors"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/record/connector"
)

// checkPlace validates the options against the location of the files.
func checkPlace(spec connector.Spec, v connector.Values) error {
	path := v.Text("path")
	name, _, remote := bucketoptions.Split(path)
	reads := spec.Has("watch")
	if inHDFS(path) {
		if err := checkHDFS(path); err != nil {
			return spec.Fault("path", "%v", err)
		}
	}
	switch {
	case !inHDFS(path) && hasKerberosOptions(v):
		return spec.Fault("path", "the Kerberos options require a path such as hdfs://NAMENODE/DIRECTORY/")
	case inHDFS(path) && !reads && !strings.HasSuffix(path, "/"):
		return spec.Fault("path", "an HDFS sink requires a directory; end the path with /")
	case remote && name == "":
		return spec.Fault("path", "the bucket name is missing: expected s3://BUCKET/DIRECTORY/")
	case !remote && !inHDFS(path) && strings.Contains(path, "://"):
		return spec.Fault("path", "unsupported scheme: expected a path on the server, s3://BUCKET/DIRECTORY/ or hdfs://NAMENODE/DIRECTORY/")
	case remote && !reads && !strings.HasSuffix(path, "/"):
		return spec.Fault("path", "cannot append to an object in a bucket; specify a directory (a path that ends in /)")
	case remote && v.Text("access_key") != "" && v.Text("secret_key") == "":
		return spec.Fault("secret_key", "this option is required when access_key is set")
	case reads && v.Duration("watch") > 0 && path == Stdio:
		return spec.Fault("watch", "standard input cannot be watched for new files")
	case reads && v.Flag("ordered_names") && v.Number("splits") > 1:
		return spec.Fault("ordered_names", "ordered_names requires the files to be read by a single task; remove the splits option")
	case reads && v.Number("splits") > maxLanes:
		return spec.Fault("splits", "at most %d splits can read the same directory", maxLanes)
	}
	if remote {
		return bucketoptions.CheckPolicy(spec, v)
	}
	for _, f := range bucketoptions.Fields {
		if v.Has(f.Name) {
			return spec.Fault(f.Name, "this option applies only to object storage, but the path is local; use a path such as s3://BUCKET/DIRECTORY/")
		}
	}
	return nil
}

const maxLanes = 256

// bucketOf opens the bucket that a path names, and returns the rest of the path. The bucket is nil if the path names none.
func bucketOf(env connector.Env, v connector.Values) (Remote, string, error) {
	if inHDFS(v.Text("path")) {
		return openHDFS(env, v, v.Text("path"))
	}
	name, key, remote := bucketoptions.Split(v.Text("path"))
	if key == Stdio && !remote { // the server's standard streams are files like any other
		if _, err := env.Files.Stat("/dev/stdin"); errors.Is(err, connector.ErrPermanent) {
			return nil, "", err
		}
	}
	if !remote {
		return nil, key, nil
	}
	files, err := bucketoptions.Open(env, v, name, nil, false)
	return files, key, err
}
