package clusterfiles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestASecondRunNeverReplacesAFile(t *testing.T) {
	for _, c := range []struct{ remove, host, problem string }{
		{"node-2/node.pem", "a.example", ""},
		{"node-3/secrets.key", "a.example", ""},
		{"node-3/weir.yaml", "b.example", "valid for a.example, not b.example"},
		{"ca.key", "a.example", "is missing; restore it"},
		{"secrets.key", "a.example", "does not match"},
	} {
		dir, o := t.TempDir(), Options{Hosts: []string{"a.example", "10.0.0.6", "::1"}, BlobURL: "s3://bucket"}
		first, err := Write(dir, o)
		if err != nil || len(first.Created) != 4+3*6 {
			t.Fatal(first, err)
		}
		before := map[string][]byte{}
		for _, name := range first.Created {
			before[name], _ = os.ReadFile(filepath.Join(dir, name))
			if info, _ := os.Stat(filepath.Join(dir, name)); info.Mode().Perm() != 0o600 {
				t.Errorf("%s has mode %s", name, info.Mode())
			}
		}
		os.Remove(filepath.Join(dir, c.remove))
		o.Hosts[0], o.BlobURL = c.host, "s3://other"
		second, err := Write(dir, o)
		if c.problem == "" && (err != nil || !slices.Equal(second.Created, []string{c.remove}) || len(second.Different) != 3) ||
			c.problem != "" && (err == nil || !strings.Contains(err.Error(), c.problem)) {
			t.Errorf("%+v: got %+v, %v", c, second, err)
		}
		for name, want := range before {
			if got, _ := os.ReadFile(filepath.Join(dir, name)); name != c.remove && !slices.Equal(got, want) {
				t.Errorf("%+v: %s has changed", c, name)
			}
		}
	}
}

func TestInvalidHostsAreRejected(t *testing.T) {
	for _, hosts := range []string{"a,b", "a,b,a", "a,b,c,c", "a,b,", "a,b,c:7070", "a,b,0.0.0.0", "a,b,c d"} {
		if (Options{Hosts: strings.Split(hosts, ","), BlobURL: "s3://bucket"}).Validate() == nil {
			t.Errorf("accepted %q", hosts)
		}
	}
}
