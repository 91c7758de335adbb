// Package kerberosoptions defines the Kerberos options of connectors, and decides which credentials a pipeline can use.
package kerberosoptions

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"os"
	"strings"

	"github.com/weirstream/weir/platform/base/kerberos"
	"github.com/weirstream/weir/platform/record/connector"
)

// The names of the options.
const (
	Principal = "kerberos_principal"
	Keytab    = "kerberos_keytab"
)

// Fields are the options that select a Kerberos identity.
var Fields = []connector.Field{
	{Name: Principal, Type: connector.Text, Role: connector.RoleAccess, Doc: "The Kerberos principal. Defaults to the first principal in the keytab."},
	{Name: Keytab, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The Kerberos keytab, in Base64. Defaults to the server's Kerberos credentials."},
}

// ErrServerCredentials reports that a namespace with limits has not provided its own keytab.
var ErrServerCredentials = fmt.Errorf("a namespace that is not listed in --share-credentials cannot use a keytab or ticket cache on the server; set the %s option: %w", Keytab, connector.ErrPermanent)

// Login returns the login that the options select, without reading files or connecting. principal and keytabFile are
// optional defaults from a JAAS configuration.
func Login(env connector.Env, v connector.Values, principal, keytabFile string) (*kerberos.Login, error) {
	login := &kerberos.Login{Dial: env.Dial, CrossRealm: !env.Guest}
	switch encoded := v.Text(Keytab); {
	case strings.Contains(encoded, connector.SecretPrefix): // the pipeline is only being validated
		login.Keytab = []byte{}
	case v.Has(Keytab):
		var err error
		if login.Keytab, err = base64.StdEncoding.DecodeString(strings.TrimSpace(encoded)); err != nil || len(login.Keytab) == 0 {
			return nil, fmt.Errorf("%s must contain a keytab in Base64: %w", Keytab, connector.ErrPermanent)
		}
	case env.Guest:
		return nil, ErrServerCredentials
	case keytabFile != "":
		login.KeytabFile, login.Open = keytabFile, env.Files.Open
	default:
		login.Identity = kerberos.ProcessIdentity(os.Getenv)
	}
	login.Principal = cmp.Or(v.Text(Principal), principal, login.Principal)
	return login, nil
}
