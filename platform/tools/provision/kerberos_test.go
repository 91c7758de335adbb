package provision

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/kerberos/kdctest"
	"github.com/weirstream/weir/platform/store/blob/hdfs/hdfstest"
)

func TestContainersStartAfterTheKerberosTicketExpires(t *testing.T) {
	kdc, dir := kdctest.Start(t), t.TempDir()
	for _, variable := range hdfstest.StartWithKerberos(t, kdc, 1).Env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	y := &YARN{Name: "test", Queue: "default", MemoryMiB: 128, Cores: 1, Executable: filepath.Join(dir, "weir"), Getenv: os.Getenv, Stderr: t.Output()}
	check(os.WriteFile(y.Executable, []byte("#!/bin/sh\necho $USER > "+dir+"/$3\n"), 0o700))
	defer y.Close()
	check(y.Open(t.Context()))
	launch := func(id string) {
		t.Helper()
		check(y.Start(t.Context(), id))
		for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
			ids, err := y.List(t.Context())
			if check(err); !slices.Contains(ids, id) {
				break
			}
		}
		if user, err := os.ReadFile(filepath.Join(dir, id)); string(user) != "admin\n" {
			t.Fatalf("worker %s ran as %q, %v; want admin", id, user, err)
		}
	}
	launch("before")
	kdc.AwaitExpiry()
	launch("after")

	_ = y.stopMaster()
	var messages strings.Builder
	y.Stderr = &messages
	t.Setenv("WEIR_KERBEROS_KEYTAB", kdc.Keytab("tenant"))
	if _, err := y.List(t.Context()); err == nil || !strings.Contains(messages.String(), "set hadoop.proxyuser.tenant.users to tenant") {
		t.Errorf("without the proxy settings: %v\n%s", err, &messages)
	}
}
