package kafka

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/connectors/shared/kerberosoptions"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
)

// The values of the security option, as Kafka names them.
const (
	plaintext     = "PLAINTEXT"
	ssl           = "SSL"
	saslPlaintext = "SASL_PLAINTEXT"
	saslSSL       = "SASL_SSL"
)

var brokersField = connector.Field{Name: "brokers", Also: []string{"properties.bootstrap.servers"}, Type: connector.Text, Role: connector.RoleAddress, Public: true, Required: true,
	Doc: "A comma-separated list of bootstrap brokers, such as kafka-1:9092,kafka-2:9092."}

// clusterFields are the connection options of sources and sinks.
var clusterFields = slices.Concat([]connector.Field{
	{Name: "security", Also: []string{"properties.security.protocol"}, Type: connector.Text, Role: connector.RoleAccess, Default: plaintext, Doc: "The security protocol.", Choices: []connector.Choice{
		{Name: plaintext, Doc: "no encryption or authentication"}, {Name: ssl, Doc: "TLS"}, {Name: saslPlaintext, Doc: "SASL authentication without TLS"}, {Name: saslSSL, Doc: "SASL authentication over TLS"}}},
	{Name: "mechanism", Also: []string{"properties.sasl.mechanism"}, Type: connector.Text, Role: connector.RoleAccess, Default: Plain, Doc: "The SASL mechanism.", Choices: []connector.Choice{
		{Name: Plain}, {Name: Scram256}, {Name: Scram512},
		{Name: OAuthBearer, Doc: "OAuth 2.0, with token, token_file or token_url"}, {Name: MSKIAM, Doc: "IAM access control for Amazon MSK"}, {Name: GSSAPI, Doc: "Kerberos"}}},
	{Name: "username", Also: []string{"properties.sasl.oauthbearer.client.credentials.client.id"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The SASL user name, or the OAuth client ID."},
	{Name: "password", Also: []string{"properties.sasl.oauthbearer.client.credentials.client.secret"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The SASL password, or the OAuth client secret."},
	{Name: "jaas", Also: []string{"properties.sasl.jaas.config"}, Type: connector.Secret, AllowsLiteral: isKerberosJAAS, Role: connector.RoleAccess,
		Doc: "The credentials as a JAAS configuration. For OAUTHBEARER, the configuration can contain clientId, clientSecret, scope and extension_NAME. " +
			`Example: org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="${secret:NAME}";`},
	{Name: "token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "For OAUTHBEARER: a fixed access token."},
	{Name: "token_file", Type: connector.Text, Role: connector.RoleAccess, Doc: "For OAUTHBEARER: a file on the server that contains the access token. It is read for each authentication, so the token can be rotated."},
	{Name: "token_url", Also: []string{"properties.sasl.oauthbearer.token.endpoint.url"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "For OAUTHBEARER: the URL of the token endpoint. The connector requests tokens with the client credentials grant, using username as the client ID and password as the client secret. As in the Java client, a file: URL is equivalent to token_file."},
	{Name: "scope", Also: []string{"properties.sasl.oauthbearer.scope"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "For OAUTHBEARER: the scopes to request, separated by spaces."},
	{Name: "access_key", Type: connector.Text, Role: connector.RoleAccess, Doc: "For AWS_MSK_IAM: the access key ID. Defaults to the server's AWS credentials."},
	{Name: "secret_key", Type: connector.Secret, Role: connector.RoleAccess, Doc: "For AWS_MSK_IAM: the secret access key."},
	{Name: "session_token", Type: connector.Secret, Role: connector.RoleAccess, Doc: "For AWS_MSK_IAM: the session token of temporary credentials."},
	{Name: "role", Type: connector.Text, Role: connector.RoleAccess, Doc: "For AWS_MSK_IAM: the ARN of an IAM role to assume, for example in the cluster's account."},
	{Name: "callback_handler", Also: []string{"properties.sasl.login.callback.handler.class", "properties.sasl.client.callback.handler.class"}, Type: connector.Text, Role: connector.RoleAccess,
		Doc: "Accepted for compatibility with the Java client. The value must be Kafka's OAuthBearerLoginCallbackHandler or Amazon's " +
			"IAMClientCallbackHandler. Both handlers are built in."},
	{Name: "ca", Also: []string{"properties.ssl.truststore.certificates"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The CA certificates used to verify the brokers, in PEM format. Defaults to the system's CA certificates."},
	{Name: "certificate", Also: []string{"properties.ssl.keystore.certificate.chain"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The client certificate, followed by any intermediate certificates, in PEM format."},
	{Name: "certificate_key", Also: []string{"properties.ssl.keystore.key"}, Type: connector.Secret, Role: connector.RoleAccess, Doc: "The private key of the client certificate, in PEM format."},
	{Name: serviceNameOption, Also: []string{"properties.sasl.kerberos.service.name"}, Type: connector.Text, Role: connector.RoleAccess, Doc: "For GSSAPI: the service name in the brokers' principals. Defaults to kafka."},
}, kerberosoptions.Fields, tlsoptions.PrefixedFields(tokenPrefix, "This option applies to the connection to token_url."))

const tokenPrefix = "token_"

// mechanismOptions lists the options that apply to only one SASL mechanism.
var mechanismOptions = []struct{ option, mechanism string }{
	{"token", OAuthBearer}, {"token_file", OAuthBearer}, {"token_url", OAuthBearer}, {"scope", OAuthBearer},
	{"access_key", MSKIAM}, {"secret_key", MSKIAM}, {"session_token", MSKIAM}, {"role", MSKIAM},
	{"token_ca", OAuthBearer}, {"token_certificate", OAuthBearer},
	{serviceNameOption, GSSAPI}, {kerberosoptions.Principal, GSSAPI}, {kerberosoptions.Keytab, GSSAPI},
}

// callbackHandlers names the Java class that each mechanism replaces. Shaded clients have it in other packages.
var callbackHandlers = map[string]string{OAuthBearer: "OAuthBearerLoginCallbackHandler", MSKIAM: "IAMClientCallbackHandler"}

// clusterOf reads the connection options. While a pipeline is only validated, env is the zero value.
func clusterOf(spec connector.Spec, env connector.Env, v connector.Values) (c Cluster, err error) {
	c.Dial, c.Proxy, c.Files, c.Log = env.Dial, env.Proxy, env.Files, env.Log
	for broker := range strings.SplitSeq(v.Text("brokers"), ",") {
		if broker = strings.TrimSpace(broker); broker == "" || strings.Contains(broker, "/") {
			return c, spec.Fault("brokers", "invalid broker address %q: expected a list such as kafka-1:9092,kafka-2:9092", broker)
		}
		c.Brokers = append(c.Brokers, broker)
	}
	security := v.Text("security")
	if security == ssl || security == saslSSL {
		if c.TLS, err = tlsoptions.Config(spec, v); err != nil {
			return c, err
		}
	} else if v.Has("ca") || v.Has("certificate") {
		return c, spec.Fault("security", "certificates require TLS: use %s or %s", ssl, saslSSL)
	}
	if security == saslPlaintext || security == saslSSL {
		c.Mechanism = mechanismOf(v)
	} else if v.Has("username") || v.Has("password") || v.Has("jaas") {
		return c, spec.Fault("security", "%s does not support a user name or password: use %s (with TLS) or %s (without TLS)", security, saslSSL, saslPlaintext)
	}
	for _, o := range mechanismOptions {
		if v.Has(o.option) && c.Mechanism != o.mechanism {
			return c, spec.Fault(o.option, "this option requires security = %s and mechanism = %s", saslSSL, o.mechanism)
		}
	}
	if class := v.Text("callback_handler"); class != "" && class[strings.LastIndex(class, ".")+1:] != callbackHandlers[c.Mechanism] {
		return c, spec.Fault("callback_handler", "the Java class %s is not supported: use mechanism %s for Amazon MSK, or %s with token_url or token_file", class, MSKIAM, OAuthBearer)
	}
	switch c.Mechanism {
	case "":
	case GSSAPI:
		err = readKerberos(&c, spec, env, v)
	case MSKIAM:
		err = readIAM(&c, spec, env, v)
	default:
		err = readLogin(&c, spec, v)
	}
	return c, err
}

func readIAM(c *Cluster, spec connector.Spec, env connector.Env, v connector.Values) error {
	c.AWS = AWSKeys{ID: v.Text("access_key"), Secret: v.Text("secret_key"), Session: v.Text("session_token"), Role: v.Text("role")}
	switch {
	case v.Has("username") || v.Has("password") || len(jaasOptions(v.Text("jaas"))) > 0:
		return spec.Fault("mechanism", "%s does not support a user name, a password or JAAS options: set access_key and secret_key", MSKIAM)
	case (c.AWS.ID == "") != (c.AWS.Secret == ""):
		return spec.Fault("secret_key", "access_key and secret_key must be set together")
	case env.Guest && c.AWS.ID == "":
		return bucketoptions.ErrServerCredentials
	}
	return nil
}

func readLogin(c *Cluster, spec connector.Spec, v connector.Values) error {
	c.Username, c.Password = v.Text("username"), v.Text("password")
	jaas := jaasOptions(v.Text("jaas"))
	username, password := cmp.Or(jaas["username"], jaas["clientId"]), cmp.Or(jaas["password"], jaas["clientSecret"])
	if login := v.Text("jaas"); login != "" {
		if c.Username+c.Password != "" {
			return spec.Fault("jaas", "this option cannot be combined with username or password")
		}
		if c.Username, c.Password = username, password; strings.Contains(login, connector.SecretPrefix) && username == "" {
			return nil // the whole configuration is a secret that has not been resolved yet
		}
	}
	if c.Mechanism == OAuthBearer {
		c.OAuth = OAuth{Token: v.Text("token"), TokenFile: v.Text("token_file"), TokenServer: v.Text("token_url"), Scopes: strings.Fields(cmp.Or(v.Text("scope"), jaas["scope"])), Extensions: map[string]string{}}
		var err error
		if c.OAuth.TLS, err = tlsoptions.PrefixedConfig(spec, v, tokenPrefix); err != nil {
			return err
		}
		for option, value := range jaas {
			if name, ok := strings.CutPrefix(option, "extension_"); ok {
				c.OAuth.Extensions[name] = value
			}
		}
		if len(slices.DeleteFunc([]string{c.OAuth.Token, c.OAuth.TokenFile, c.OAuth.TokenServer}, func(s string) bool { return s == "" })) != 1 {
			return spec.Fault("token_url", "%s requires exactly one of the options 'token', 'token_file' and 'token_url'", OAuthBearer)
		}
		if u, err := url.Parse(c.OAuth.TokenServer); err == nil && u.Scheme == "file" {
			c.OAuth.TokenFile, c.OAuth.TokenServer = cmp.Or(u.Path, u.Opaque), ""
		}
	}
	if c.OAuth.Token+c.OAuth.TokenFile == "" && (c.Username == "" || c.Password == "") {
		return spec.Fault("username", "%s requires the username and password options", v.Text("security"))
	}
	return nil
}

var jaasOption = lazyregexp.New(`(\w+)\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s;"']+))`)

// jaasOptions returns the options of a JAAS login module configuration.
func jaasOptions(text string) map[string]string {
	options := map[string]string{}
	for _, m := range jaasOption.FindAllStringSubmatch(text, -1) {
		options[m[1]] = m[2] + m[3] + m[4]
	}
	return options
}
