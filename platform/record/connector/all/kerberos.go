package all

import (
	"strings"

	"github.com/weirstream/weir/platform/record/connector/hybrid"
	"github.com/weirstream/weir/platform/record/connector/mirror"
)

// UsesKerberos reports whether a source or sink has Kerberos options, which older workers reject.
func UsesKerberos(kind string, options map[string]any) bool {
	if kind != File && kind != hybrid.Name && strings.TrimSuffix(kind, mirror.Suffix) != "kafka" {
		return false
	}
	for name, value := range options { // the options of a hybrid source have prefixes, and can be aliases
		text, _ := value.(string)
		if strings.Contains(name, "kerberos") || strings.HasSuffix(name, "mechanism") && strings.EqualFold(text, "GSSAPI") ||
			strings.Contains(name, "jaas") && strings.Contains(text, "Krb5LoginModule") {
			return true
		}
	}
	return false
}
