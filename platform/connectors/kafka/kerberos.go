package kafka

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	gssapi "github.com/twmb/franz-go/pkg/sasl/kerberos"

	"github.com/weirstream/weir/platform/base/kerberos"
	"github.com/weirstream/weir/platform/connectors/shared/kerberosoptions"
	"github.com/weirstream/weir/platform/record/connector"
)

const serviceNameOption = "kerberos_service_name"

// Kerberos configures GSSAPI.
type Kerberos struct {
	Login   *kerberos.Login
	Service string // the brokers' principals are Service/HOST
}

// mechanismOf returns the SASL mechanism. GSSAPI is the Java client's default, so Kerberos configurations often omit it.
func mechanismOf(v connector.Values) string {
	if !slices.Contains(v.Given(), "mechanism") && (v.Has(serviceNameOption) || v.Has(kerberosoptions.Keytab) || isKerberosJAAS(v.Text("jaas"))) {
		return GSSAPI
	}
	return v.Text("mechanism")
}

// isKerberosJAAS reports whether a JAAS configuration selects Kerberos, and contains no password.
func isKerberosJAAS(text string) bool {
	words, options := strings.Fields(text), jaasOptions(text)
	return len(words) > 0 && strings.HasSuffix(words[0], ".Krb5LoginModule") && options["password"]+options["clientSecret"] == ""
}

func readKerberos(c *Cluster, spec connector.Spec, env connector.Env, v connector.Values) (err error) {
	jaas := jaasOptions(v.Text("jaas"))
	switch {
	case v.Has("username") || v.Has("password") || jaas["password"] != "":
		return spec.Fault("mechanism", "%s does not support a user name or password: set %s", GSSAPI, kerberosoptions.Keytab)
	case jaas["ticketCache"] != "":
		return spec.Fault("jaas", "ticketCache is not supported: use a keytab, or set KRB5CCNAME on the servers and workers")
	}
	c.Kerberos.Service = cmp.Or(v.Text(serviceNameOption), jaas["serviceName"], "kafka")
	c.Kerberos.Login, err = kerberosoptions.Login(env, v, jaas["principal"], jaas["keyTab"])
	return err
}

func (k Kerberos) mechanism() sasl.Mechanism {
	return gssapi.Kerberos(func(ctx context.Context) (gssapi.Auth, error) {
		client, err := k.Login.Client(ctx)
		return gssapi.Auth{Client: client, Service: k.Service, PersistAfterAuth: true}, err
	})
}
