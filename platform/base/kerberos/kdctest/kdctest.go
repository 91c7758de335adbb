// Package kdctest runs the MIT Kerberos KDC for tests.
package kdctest

import (
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

const (
	// Lifetime is that of the users' tickets.
	Lifetime  = 20 * time.Second
	clockSkew = 10 * time.Second
)

const configuration = `[libdefaults]
default_realm = WEIR.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
udp_preference_limit = 1
clockskew = %[3]d
[kdcdefaults]
# UDP cannot be disabled, and the port reservation occupies it on 127.0.0.1.
kdc_listen = 127.0.0.2:%[4]d
kdc_tcp_listen = %[1]s
[logging]
kdc = STDERR
[realms]
WEIR.TEST = {
  kdc = %[1]s
  database_name = %[2]s/principals
  key_stash_file = %[2]s/stash
}
`

// KDC serves the realm WEIR.TEST. The users admin and tenant each have a keytab. The keytab "services" contains
// kafka/localhost, hadoop/localhost and HTTP/localhost.
type KDC struct{ *connectortest.Process }

// Start starts a KDC for one test, and points the environment at it. It skips the test unless WEIR_TEST_KERBEROS is set.
func Start(t *testing.T) KDC {
	t.Helper()
	if os.Getenv("WEIR_TEST_KERBEROS") == "" {
		t.Skip("run go tool task test:kerberos")
	}
	p, why := connectortest.Begin([]string{"krb5kdc", "kdb5_util", "kadmin.local", "kinit"},
		func(p *connectortest.Process) error { return KDC{p}.create(t) },
		func(*connectortest.Process) *exec.Cmd { return exec.Command("krb5kdc", "-n") },
		func(p *connectortest.Process) error {
			conn, err := net.Dial("tcp", p.Address())
			if err != nil {
				return err
			}
			return conn.Close()
		})
	if why != "" {
		t.Fatal(why)
	}
	t.Cleanup(p.End)
	return KDC{p}
}

func (k KDC) create(t *testing.T) error {
	t.Setenv("KRB5_CONFIG", k.Config())
	t.Setenv("KRB5_KDC_PROFILE", k.Config())
	t.Setenv("KRB5CCNAME", "FILE:"+filepath.Join(k.Dir, "cache"))
	t.Setenv("WEIR_KERBEROS_KEYTAB", k.Keytab("admin"))
	t.Setenv("WEIR_KERBEROS_PRINCIPAL", "")
	if err := os.WriteFile(k.Config(), fmt.Appendf(nil, configuration, k.Address(), k.Dir, int(clockSkew.Seconds()), k.Port), 0o600); err != nil {
		return err
	}
	k.Run(t, "kdb5_util", "create", "-s", "-P", "master-5ecret")
	for _, user := range []string{"admin", "tenant"} {
		k.Run(t, "kadmin.local", "addprinc", "-randkey", "+requires_preauth", "-maxlife", Lifetime.String(), user)
		k.Run(t, "kadmin.local", "ktadd", "-k", k.Keytab(user), user)
	}
	for _, service := range []string{"kafka/localhost", "hadoop/localhost", "HTTP/localhost"} {
		k.Run(t, "kadmin.local", "addprinc", "-randkey", service)
		k.Run(t, "kadmin.local", "ktadd", "-k", k.Keytab("services"), service)
	}
	return nil
}

// Run runs a Kerberos tool.
func (KDC) Run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
}

// Config returns the path of krb5.conf.
func (k KDC) Config() string { return filepath.Join(k.Dir, "krb5.conf") }

// Keytab returns the path of a keytab.
func (k KDC) Keytab(name string) string { return filepath.Join(k.Dir, name+".keytab") }

// EncodedKeytab returns a keytab in Base64.
func (k KDC) EncodedKeytab(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(k.Keytab(name))
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(content)
}

// AwaitExpiry waits until servers reject all tickets that users have received so far.
func (KDC) AwaitExpiry() { time.Sleep(Lifetime + clockSkew + time.Second) }
