package file

import (
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/kerberosoptions"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	nameNodeOption   = "kerberos_namenode_principal"
	protectionOption = "kerberos_data_transfer_protection"
)

// hdfsFields are the options for a secure HDFS cluster.
var hdfsFields = slices.Concat([]connector.Field{
	{Name: nameNodeOption, Type: connector.Text, Role: connector.RoleAccess, Doc: "For HDFS: the principal of the NameNodes, such as nn/_HOST. It enables Kerberos."},
	{Name: protectionOption, Type: connector.Text, Role: connector.RoleAccess, Doc: "For HDFS: the cluster's dfs.data.transfer.protection.",
		Choices: []connector.Choice{{Name: "authentication"}, {Name: "integrity"}, {Name: "privacy"}}},
}, kerberosoptions.Fields)

func hasKerberosOptions(v connector.Values) bool {
	return slices.ContainsFunc(hdfsFields, func(f connector.Field) bool { return v.Has(f.Name) })
}
