package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/connector/registry"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

var (
	framedFormats = []connector.Choice{
		{Name: "avro-confluent", Doc: "Avro, prefixed with a schema registry ID"},
		{Name: "protobuf-confluent", Doc: "Protobuf, prefixed with a schema registry ID"},
	}
	framedChanges = []connector.Choice{{Name: "debezium-avro-confluent", Doc: "Debezium change events in Avro, prefixed with a schema registry ID"}}
)

// registryPrefix distinguishes the TLS options of the schema registry from those of the brokers.
const registryPrefix = "registry_"

// registryFields are the options of connectors whose records can reference a schema registry.
var registryFields = slices.Concat([]connector.Field{
	renamedField(formatoptions.SchemaField, flinks("schema")...),
	formatoptions.MessageField,
	{Name: "registry", Also: append(flinks("url"), flinks("schema-registry.url")...), Type: connector.Text, Role: connector.RoleAccess, Doc: "The URL of the schema registry, such as http://registry:8081."},
	{Name: "registry_login", Renamed: "registry_credentials", Also: flinks("basic-auth.user-info"), Type: connector.Secret, Role: connector.RoleAccess, Doc: "Basic authentication credentials for the schema registry, as user:password."},
	{Name: "registry_token", Also: flinks("bearer-auth.token"), Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token for the schema registry, as an alternative to registry_credentials."},
}, tlsoptions.PrefixedFields(registryPrefix, "This option applies to the schema registry connection."))

var subjectField = connector.Field{Name: "subject", Also: flinks("subject"), Type: connector.Text, Role: connector.RoleTuning, Public: true,
	Doc: "The subject of the schema in the registry. Defaults to TOPIC-value."}

var autoRegisterField = connector.Field{Name: "auto_register", Also: append(flinks("auto.register.schemas"), "properties.auto.register.schemas"), Type: connector.Flag, Role: connector.RoleTuning, Default: "true",
	Doc: "Register the schemas of keys and values if they are not yet registered under their subjects. If false, the sink never modifies the registry, " +
		"and any schema that you specify must already be registered. If you do not set the schema option, the sink uses the latest Avro schema of the subject."}

func subjectOf(v connector.Values) string { return cmp.Or(v.Text("subject"), v.Text("topic")+"-value") }

// flinks returns Flink's names for a schema registry option.
func flinks(option string) []string {
	return []string{"avro-confluent." + option, "value.avro-confluent." + option, "debezium-avro-confluent." + option, "value.debezium-avro-confluent." + option}
}

func renamedField(f connector.Field, also ...string) connector.Field {
	f.Also = also
	return f
}

// checkRegistry validates the schema registry options against the format.
func checkRegistry(spec connector.Spec, v connector.Values) error {
	name, address := v.Text("format"), v.Text("registry")
	switch {
	case formats.IsFramed(name) && address == "":
		return spec.Fault("registry", "format %s requires the URL of a schema registry, such as http://registry:8081", name)
	case !formats.IsFramed(name) && v.Text("key_format") != framedAvroKey && address != "":
		return spec.Fault("registry", "a schema registry can be used only with the formats %s, %s and %s", framedFormats[0].Name, framedFormats[1].Name, framedChanges[0].Name)
	case address == "" || strings.Contains(address, connector.SecretPrefix):
		return nil
	}
	_, err := registryConfig(spec, v)
	return err
}

func registryConfig(spec connector.Spec, v connector.Values) (cfg registry.Config, err error) {
	cfg = registry.Config{URL: v.Text("registry"), Login: v.Text("registry_login"), Token: v.Text("registry_token")}
	if err := registry.Check(cfg.URL); err != nil {
		return cfg, spec.Fault("registry", "%v", err)
	}
	if !strings.HasPrefix(cfg.URL, "https:") && (v.Has(registryPrefix+"ca") || v.Has(registryPrefix+"certificate")) {
		return cfg, spec.Fault("registry", "certificates require TLS: use an https:// URL")
	}
	cfg.TLS, err = tlsoptions.PrefixedConfig(spec, v, registryPrefix)
	return cfg, err
}

func registryOf(spec connector.Spec, env connector.Env, v connector.Values) (*registry.Client, error) {
	cfg, err := registryConfig(spec, v)
	if err != nil {
		return nil, err
	}
	cfg.Dial, cfg.Proxy = env.Dial, env.Proxy
	return registry.New(cfg)
}

// register sets the output schema and its ID in the registry, after checking that the rows fit the schema.
func register(ctx context.Context, spec connector.Spec, env connector.Env, v connector.Values, name string, rows *schema.Schema, o *format.Options) error {
	c, err := registryOf(spec, env, v)
	if err != nil {
		return connector.InvalidConfig(err)
	}
	defer c.Close()
	subject, readOnly := subjectOf(v), !v.Flag("auto_register")
	if readOnly && o.Schema == "" {
		return useLatest(ctx, c, subject, name, rows, o)
	}
	if _, err := formats.NewEncoder(name, rows, *o); err != nil {
		return connector.InvalidConfig(err)
	}
	kind, text, err := formats.ToRegister(name, rows, *o)
	if err != nil {
		return connector.InvalidConfig(err)
	}
	resolve := c.Register
	if readOnly {
		resolve = c.Lookup
	}
	if o.Schema = text; kind == "AVRO" {
		if latest, ok := inlinedFrom(ctx, c, subject, text); ok {
			o.SchemaID = latest.ID
			return nil
		}
	}
	if o.SchemaID, err = resolve(ctx, subject, kind, text); err != nil {
		if !readOnly {
			return fmt.Errorf("cannot get the output schema's ID (if the registry is read-only, set auto_register to false): %w", err)
		}
		return fmt.Errorf("cannot get the output schema's ID: %w", err)
	}
	return nil
}

// inlinedFrom returns the latest schema of a subject if inference has produced text from it by inlining its references.
// The registry would give that text another ID, which changes the bytes of keys.
func inlinedFrom(ctx context.Context, c *registry.Client, subject, text string) (latest format.Schema, ok bool) {
	latest, err := c.Latest(ctx, subject)
	if err != nil || len(latest.Needed) == 0 { // the caller's own request reports an unavailable registry
		return latest, false
	}
	options, err := formats.ReaderOptions(latest)
	return latest, err == nil && options["schema"] == text
}

// useLatest makes the latest schema of a subject the output schema.
func useLatest(ctx context.Context, c *registry.Client, subject, name string, rows *schema.Schema, o *format.Options) error {
	latest, err := c.Latest(ctx, subject)
	if err != nil {
		return fmt.Errorf("cannot get the output schema from the registry (auto_register is false): %w", err)
	}
	if o.Schema, o.SchemaID = latest.Text, latest.ID; latest.Kind == "AVRO" {
		if o.Schema, err = formats.ReaderSchema(latest); err != nil {
			return connector.InvalidConfig(fmt.Errorf("subject %s: %w", subject, err))
		}
	}
	if _, err := formats.NewEncoder(name, rows, *o); err != nil {
		return connector.InvalidConfig(fmt.Errorf("the rows do not match the latest schema of subject %s: %w", subject, err))
	}
	return nil
}
