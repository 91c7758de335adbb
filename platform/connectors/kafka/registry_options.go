package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/registry"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/connector/tlsoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

var (
	framedFormats = []connector.Choice{
		{Name: "avro-confluent", Doc: "Avro, prefixed with a schema registry ID"},
		{Name: "protobuf-confluent", Doc: "Protobuf, prefixed with a schema registry ID"},
		{Name: formats.FramedJSON, Doc: "JSON, prefixed with the schema registry ID of its JSON Schema"},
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
	{Name: "registry_credentials", Also: flinks("basic-auth.user-info"), Type: connector.Secret, Role: connector.RoleAccess, Doc: "Basic authentication credentials for the schema registry, as user:password."},
	{Name: "registry_token", Also: flinks("bearer-auth.token"), Type: connector.Secret, Role: connector.RoleAccess, Doc: "A bearer token for the schema registry, as an alternative to registry_credentials."},
}, tlsoptions.PrefixedFields(registryPrefix, "This option applies to the schema registry connection."))

var subjectField = connector.Field{Name: "subject", Also: flinks("subject"), Type: connector.Text, Role: connector.RoleTuning, Public: true,
	Doc: "The subject of the schema in the registry. Defaults to TOPIC-value."}

var autoRegisterField = connector.Field{Name: "auto_register", Also: append(flinks("auto.register.schemas"), "properties.auto.register.schemas"), Type: connector.Flag, Role: connector.RoleTuning, Default: "true",
	Doc: "Register the schemas of keys and values if they are not yet registered under their subjects. If false, the sink never modifies the registry, " +
		"and any schema that you specify must already be registered. If you do not set the schema option, the sink uses the latest Avro schema or JSON Schema of the subject."}

var wellKnownTypesField = connector.Field{Name: "infer_well_known_types", Type: connector.Flag, Role: connector.RoleTuning,
	Doc: "Infers SQL types instead of rows for the Protobuf types Duration, FieldMask, google.type.Date, google.type.TimeOfDay and confluent.type.Decimal."}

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
	case !formats.IsFramed(name) && !framedKey(v) && address != "":
		return spec.Fault("registry", "a schema registry can be used only with the formats %s, %s, %s and %s", framedFormats[0].Name, framedFormats[1].Name, framedFormats[2].Name, framedChanges[0].Name)
	case address == "" || strings.Contains(address, connector.SecretPrefix):
		return nil
	}
	_, err := registryConfig(spec, v)
	return err
}

func registryConfig(spec connector.Spec, v connector.Values) (cfg registry.Config, err error) {
	cfg = registry.Config{URL: v.Text("registry"), Login: v.Text("registry_credentials"), Token: v.Text("registry_token")}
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
	if o.Schema == "" && (readOnly || name == formats.FramedJSON) {
		switch latest, err := c.Latest(ctx, subject); {
		case err == nil && !replacesDerived(v, latest):
			return useLatest(latest, subject, name, rows, o)
		case readOnly:
			return fmt.Errorf("cannot get the output schema from the registry (auto_register is false): %w", err)
		case err != nil && !registry.IsMissingSubject(err):
			return fmt.Errorf("cannot get the output schema from the registry: %w", err)
		}
	}
	if _, err := formats.NewEncoder(name, rows, *o); err != nil {
		return connector.InvalidConfig(err)
	}
	kind, text, invalid := formats.ToRegister(name, rows, *o)
	switch o.Schema = text; {
	case invalid != nil, kind == "AVRO" && strings.HasPrefix(text, "["):
		// A descriptor set cannot be registered, and an inlined top-level union would replace the subject's references.
		if o.SchemaID, err = inlinedFrom(ctx, c, subject, text, maxSearchedVersions); err != nil && !errors.Is(err, connector.ErrPermanent) {
			return fmt.Errorf("cannot get the output schema's ID: %w", err)
		}
	case kind == "AVRO":
		o.SchemaID, _ = inlinedFrom(ctx, c, subject, text, 1) // the next request reports an unavailable registry
	}
	if o.SchemaID != 0 {
		return nil
	}
	if invalid != nil {
		return connector.InvalidConfig(invalid)
	}
	resolve := c.Register
	if readOnly {
		resolve = c.Lookup
	}
	if o.SchemaID, err = resolve(ctx, subject, kind, text); err != nil {
		if !readOnly {
			return fmt.Errorf("cannot get the output schema's ID (if the registry is read-only, set auto_register to false): %w", err)
		}
		return fmt.Errorf("cannot get the output schema's ID: %w", err)
	}
	return nil
}

// replacesDerived reports whether a sink registers its own JSON Schema instead of using the subject's latest one. It never
// replaces a schema that another application has registered.
func replacesDerived(v connector.Values, latest format.Schema) bool {
	return v.Flag("auto_register") && formats.IsDerivedJSON(latest)
}

// maxSearchedVersions limits the versions of a subject that inlinedFrom fetches.
const maxSearchedVersions = 100

// inlinedFrom returns the ID of the subject's schema from which inference has produced text by inlining its references, or 0.
// The registry would give that text another ID, which changes the bytes of keys. It searches the latest versions.
func inlinedFrom(ctx context.Context, c *registry.Client, subject, text string, versions int) (int32, error) {
	s, err := c.Latest(ctx, subject)
	for version := s.Version; ; s, err = c.Version(ctx, subject, version) {
		if err != nil && !registry.IsMissingSubject(err) {
			return 0, err
		}
		if err == nil && (len(s.Needed) > 0 || s.Kind == "PROTOBUF") {
			if options, err := formats.ReaderOptions(s); err == nil && options["schema"] == text {
				return s.ID, nil
			}
		}
		if version, versions = version-1, versions-1; version < 1 || versions < 1 {
			return 0, nil
		}
	}
}

// useLatest makes the latest schema of a subject the output schema.
func useLatest(latest format.Schema, subject, name string, rows *schema.Schema, o *format.Options) error {
	err := formats.CheckKind(name, latest)
	if err != nil {
		return connector.InvalidConfig(fmt.Errorf("subject %s: %w", subject, err))
	}
	if o.Schema, o.SchemaID, o.References = latest.Text, latest.ID, latest.Needed; latest.Kind == "AVRO" {
		if o.Schema, err = formats.ReaderSchema(latest); err != nil {
			return connector.InvalidConfig(fmt.Errorf("subject %s: %w", subject, err))
		}
	}
	if _, err := formats.NewEncoder(name, rows, *o); err != nil {
		return connector.InvalidConfig(fmt.Errorf("the rows do not match the latest schema of subject %s: %w", subject, err))
	}
	return nil
}
