package bucketoptions

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// The names of the encryption settings in Iceberg's storage properties.
const (
	encryptionProperty = "s3.sse.type"
	keyProperty        = "s3.sse.key"
)

// PolicyFields are the options for what a bucket can require of requests.
var PolicyFields = []connector.Field{
	{Name: "encryption", Also: []string{encryptionProperty}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The server-side encryption to request for new files. Reading requires no option.", Choices: []connector.Choice{
		{Name: "none", Doc: "the bucket's default encryption"}, {Name: "s3", Doc: "SSE-S3"}, {Name: "kms", Doc: "SSE-KMS"}, {Name: "dsse-kms", Doc: "DSSE-KMS"}}},
	{Name: "kms_key", Also: []string{keyProperty}, Type: connector.Text, Role: connector.RoleAccess, Doc: "The ID, ARN or alias of the KMS key for kms and dsse-kms. Defaults to the AWS managed key."},
	{Name: "requester_pays", Type: connector.Flag, Role: connector.RoleAccess, Doc: "Accept the charges for requests to a Requester Pays bucket."},
}

var encryptions = map[string]string{"": "", "none": "", "s3": bucket.EncryptionS3, "kms": bucket.EncryptionKMS, "dsse-kms": bucket.EncryptionDualKMS}

// CheckPolicy validates the combination of PolicyFields.
func CheckPolicy(spec connector.Spec, v connector.Values) error {
	if p := (bucket.Policy{Encryption: encryptions[v.Text("encryption")]}); v.Text("kms_key") != "" && !p.UsesKMS() {
		return spec.Fault("kms_key", "this option requires encryption to be kms or dsse-kms")
	}
	if v.Flag("requester_pays") && v.Flag("anonymous") {
		return spec.Fault("requester_pays", "a Requester Pays bucket cannot be accessed anonymously")
	}
	return nil
}

// policyOf combines the options with the storage properties from a catalog.
func policyOf(v connector.Values, lent map[string]string) (bucket.Policy, error) {
	kind := strings.ToLower(cmp.Or(v.Text("encryption"), lent[encryptionProperty]))
	encryption, known := encryptions[kind]
	if !known {
		return bucket.Policy{}, fmt.Errorf("the catalog sets %s to %q, which is not supported: expected none, s3, kms or dsse-kms", encryptionProperty, kind)
	}
	p := bucket.Policy{Encryption: encryption, RequesterPays: v.Flag("requester_pays")}
	if p.UsesKMS() {
		// With the type custom, the catalog's key is the encryption key itself.
		if p.KMSKey = v.Text("kms_key"); p.KMSKey == "" && !strings.EqualFold(lent[encryptionProperty], "custom") {
			p.KMSKey = lent[keyProperty]
		}
	}
	return p, nil
}
