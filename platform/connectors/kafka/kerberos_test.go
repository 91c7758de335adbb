package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/base/kerberos/kdctest"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestKerberos(t *testing.T) {
	kdc := kdctest.Start(t)
	broker := kafkatest.WithKerberos(t, kdc.Config(), kdc.Keytab("services"))
	open := func(hosts, option, value string) (Cluster, error) {
		limits, err := allowlist.Parse("team", hosts, "")
		if err != nil {
			t.Fatal(err)
		}
		with := map[string]string{"topic": "t", "properties.bootstrap.servers": broker.Secure, "properties.security.protocol": "SASL_PLAINTEXT", option: value}
		v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
		if err != nil {
			t.Fatal(err)
		}
		return clusterOf(sourceSpec, connector.Env{Dial: limits.Dial, Guest: limits.DeniesServerCredentials(), Log: slog.New(slog.DiscardHandler)}, v)
	}
	own, err := open("", "properties.sasl.mechanism", "GSSAPI")
	if err != nil {
		t.Fatal(err)
	}
	writer, err := own.connect("t", kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	write := func(offset int64) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		if r, err := writer.ProduceSync(ctx, &kgo.Record{Topic: "t"}).First(); err != nil || r.Offset != offset {
			t.Fatalf("got offset %d, %v; want %d", r.Offset, err, offset)
		}
	}
	write(0)

	jaas := fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=%q principal="admin@WEIR.TEST";`, kdc.Keytab("admin"))
	both := broker.Secure + "," + kdc.Address()
	for i, c := range []struct{ hosts, option, value, want string }{
		{"", "properties.sasl.jaas.config", jaas, ""},
		{"", "properties.sasl.kerberos.service.name", "kafka", ""},
		{"", "properties.sasl.kerberos.service.name", "other", "other/localhost"},
		{"", "kerberos_keytab", "/a/path.keytab", "Base64"},
		{both, "kerberos_keytab", kdc.EncodedKeytab(t, "admin"), ""},
		{both, "kerberos_keytab", kdc.EncodedKeytab(t, "tenant"), "TOPIC_AUTHORIZATION_FAILED"},
		{both, "mechanism", "GSSAPI", "cannot use a keytab or ticket cache on the server"},
		{both, "jaas", jaas, "cannot use a keytab or ticket cache on the server"},
		{broker.Secure, "kerberos_keytab", kdc.EncodedKeytab(t, "admin"), "not allowed to access host " + kdc.Address()},
	} {
		cluster, err := open(c.hosts, c.option, c.value)
		if err == nil {
			_, err = sourceOf(t, SourceConfig{Cluster: cluster, Topic: "t"}).Splits(t.Context())
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
	kdc.AwaitExpiry()
	write(1) // the broker requires another authentication
}
