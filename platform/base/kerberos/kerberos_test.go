package kerberos

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/weirstream/weir/platform/base/kerberos/kdctest"
)

func TestKerberosRenewal(t *testing.T) {
	kdc := kdctest.Start(t)
	expect := func(l *Login, want string) {
		t.Helper()
		c, err := l.Client(t.Context())
		if err == nil {
			_, _, err = c.GetServiceTicket("kafka/localhost")
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("got %v, want %q", err, want)
		}
	}
	login := func(principal, keytab string) *Login {
		l := &Login{Identity: ProcessIdentity(os.Getenv), Dial: new(net.Dialer).DialContext}
		l.Principal, l.KeytabFile = principal, keytab
		return l
	}
	keyed, cached := login("", kdc.Keytab("admin")), login("tenant", "")
	stale := login("", "")
	stale.Keytab, _ = os.ReadFile(kdc.Keytab("admin"))
	expect(cached, "no keytab is configured")
	kdc.Run(t, "kinit", "-kt", kdc.Keytab("tenant"), "tenant")
	expect(cached, "")
	expect(login("admin", ""), `belongs to "tenant@WEIR.TEST"`)
	expect(login("tenant", kdc.Keytab("admin")), "no key for principal")
	expect(keyed, "")

	kdc.Kill()
	keyed.renewAt = time.Time{}
	expect(keyed, "") // the tickets outlast the KDC
	kdc.AwaitExpiry()
	expect(keyed, "cannot connect to a KDC")
	kdc.Run(t, "kadmin.local", "ktadd", "-k", kdc.Keytab("admin"), "admin") // rotates the key
	if err := kdc.Start(); err != nil {
		t.Fatal(err)
	}
	expect(keyed, "")
	expect(stale, `principal "admin@WEIR.TEST"`)
	expect(cached, "has expired")
	kdc.Run(t, "kinit", "-kt", kdc.Keytab("tenant"), "tenant")
	expect(cached, "")
}

func TestErrorsDoNotQuoteATruncatedKeytab(t *testing.T) {
	keys := keytab.New()
	if err := keys.AddEntry("me", "WEIR.TEST", "password", time.Unix(0, 0), 1, etypeID.AES128_CTS_HMAC_SHA1_96); err != nil {
		t.Fatal(err)
	}
	content, _ := keys.Marshal()
	for n := range content {
		if _, err := (Identity{Keytab: content[:n]}).KeytabPrincipal(); err == nil || err.Error() != "the keytab is invalid or empty" {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}
