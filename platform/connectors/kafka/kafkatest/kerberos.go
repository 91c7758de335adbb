package kafkatest

import (
	"fmt"
	"strings"
	"testing"
)

// WithKerberos starts a broker for one test, whose Secure address requires GSSAPI without TLS. The arguments are the paths
// of krb5.conf and of a keytab for kafka/localhost.
func WithKerberos(t testing.TB, config, keytab string) *Broker {
	t.Helper()
	t.Setenv("JDK_JAVA_OPTIONS", "-Djava.security.krb5.conf="+config)
	all, why := createCluster(1, func(b *Broker) []string {
		b.Secure = strings.Replace(b.Secure, "127.0.0.1", "localhost", 1)
		return []string{
			"advertised.listeners=PLAINTEXT://" + b.Address + ",SECURE://" + b.Secure,
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
			"listener.name.secure.sasl.enabled.mechanisms=GSSAPI", "sasl.kerberos.service.name=kafka",
			"listener.name.secure.gssapi.connections.max.reauth.ms=15000",
			fmt.Sprintf("listener.name.secure.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "+
				`useKeyTab=true storeKey=true keyTab=%q principal="kafka/localhost";`, keytab),
		}
	})
	if why != "" {
		t.Fatal(why)
	}
	t.Cleanup(all[0].End)
	return all[0]
}
