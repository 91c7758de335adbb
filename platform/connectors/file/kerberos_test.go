//go:build !light

package file

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/kerberos/kdctest"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/hdfs"
	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

func TestKerberos(t *testing.T) {
	kdc := kdctest.Start(t)
	url := hdfstest.StartWithKerberos(t, kdc, 0).URL
	t.Setenv("WEIR_HDFS_NAMENODE_PRINCIPAL", "hadoop/_HOST@WEIR.TEST")
	t.Setenv("WEIR_HDFS_DATA_TRANSFER_PROTECTION", "privacy")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	content := bytes.Repeat([]byte("two blocks"), 150_000)
	store, err := hdfs.OpenStore(url + "user/admin/state")
	check(err)
	_, err = store.Put(t.Context(), "checkpoint", bytes.NewReader(content))
	check(err)

	tenant, asAdmin := map[string]string{"kerberos_keytab": kdc.EncodedKeytab(t, "tenant")}, strings.Replace(url, "//", "//admin@", 1)
	for _, c := range []struct {
		hosts, path string
		options     map[string]string
		want        string
	}{
		{"", url + "user/admin/a", nil, ""},
		{"127.0.0.1", url + "user/tenant/b", tenant, ""},
		{"127.0.0.1", url + "user/admin/c", tenant, "permission denied"},
		{"127.0.0.1", url + "user/admin/d", nil, "cannot use a keytab or ticket cache on the server"},
		{"127.0.0.1", asAdmin + "user/admin/e", nil, "unexpected sequence number"},
		{"127.0.0.1", asAdmin + "user/admin/f", tenant, "remove the user"},
		{allowlist.None, url + "user/tenant/g", tenant, "not allowed to access host " + kdc.Address()},
	} {
		limits, err := allowlist.Parse("team", c.hosts, "")
		check(err)
		spec := connector.Spec{Fields: hdfsFields}
		options, _ := json.Marshal(spec.Options(c.options))
		v, err := spec.Read(options)
		check(err)
		remote, key, err := openHDFS(connector.Env{Dial: limits.Dial, Guest: limits.DeniesServerCredentials()}, v, c.path)
		if err == nil {
			err = remote.Create(t.Context(), key, []byte("row"))
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.path, err, c.want)
		}
	}

	kdc.AwaitExpiry()
	r, err := store.Get(t.Context(), "checkpoint", 0, -1)
	check(err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d bytes, %v; want the %d written bytes", len(got), err, len(content))
	}
}
