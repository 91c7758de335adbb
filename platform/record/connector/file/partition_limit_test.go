package file

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// rooted is a Remote that only knows its address.
type rooted struct {
	Remote
	root string
}

func (r rooted) Root() string { return r.root }

func TestOnlyAmazonS3AcceptsLongDirectoryNames(t *testing.T) {
	s3 := func(endpoint string) Remote { // makes no request
		files, err := bucket.OpenFiles("bucket", bucket.Access{Region: "us-east-1", Endpoint: endpoint, Anonymous: true}, bucket.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	hdfs := rooted{root: "hdfs://namenode/"}
	for i, c := range []struct {
		remote   Remote
		length   int
		rejected bool
	}{{hdfs, 255, false}, {hdfs, 256, true}, {s3("http://minio:9000"), 256, true}, {s3("https://s3.amazonaws.com"), 256, false}} {
		p := &partitioned{sink: &Sink{cfg: SinkConfig{Bucket: c.remote}}}
		if err := p.checkLength([]byte(strings.Repeat("x", c.length) + "/")); (err != nil) != c.rejected {
			t.Errorf("case %d: got %v, want rejected = %t", i, err, c.rejected)
		}
	}
}
