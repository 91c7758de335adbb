package sqlfile

import (
	"cmp"

	"github.com/weirstream/weir/platform/base/auth/credential"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
)

// PlainSecret returns the first option of a table, function, model or catalog that contains a literal credential
// instead of a reference, or nil.
func PlainSecret(options []syntax.Option) *syntax.Option {
	if all := PlainSecrets(options); len(all) > 0 {
		return &all[0]
	}
	return nil
}

// PlainSecrets is like PlainSecret, but returns all such options.
func PlainSecrets(options []syntax.Option) (found []syntax.Option) {
	with := optionsOf(&syntax.CreateTable{Options: options})
	c, _ := connectors.Find(with["connector"]) // binding the table reports an unknown connector
	if c == nil {
		c, _ = connectors.ForCatalog(with["type"])
	}
	for _, o := range options {
		if secret(c, o) {
			found = append(found, o)
		}
	}
	return found
}

// secret reports whether an option contains a literal credential. The connector can be nil.
func secret(c *connector.Connector, o syntax.Option) bool {
	var field *connector.Field
	name := cmp.Or(renamed[o.Key], o.Key)
	if c != nil && c.Source != nil {
		field, _ = c.Source.Spec.Field(name)
	}
	if c != nil && c.Sink != nil && field == nil {
		field, _ = c.Sink.Spec.Field(name)
	}
	return field != nil && !secrets.HasRef(o.Value) && field.IsSecret(o.Value) || credential.InOption(o.Key, o.Value, field != nil)
}
