package kafka

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/bucketoptions"
	"github.com/weirstream/weir/platform/record/connector"
)

func marshal(t *testing.T, options map[string]any) json.RawMessage {
	t.Helper()
	b, err := json.Marshal(options)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// about returns the traits of the Kafka source and sink, without connecting.
func about(t *testing.T, with map[string]string) (connector.SourceTraits, connector.SinkTraits, error) {
	t.Helper()
	with["brokers"], with["topic"] = "kafka-1:9092, kafka-2:9092", "t"
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(with)))
	if err == nil {
		source, err := Connector.Source.About(v, rowSchema)
		return source, connector.SinkTraits{}, err
	}
	if v, err = sinkSpec.Read(marshal(t, sinkSpec.Options(with))); err != nil {
		return connector.SourceTraits{}, connector.SinkTraits{}, err
	}
	sink, err := Connector.Sink.About(v, rowSchema)
	return connector.SourceTraits{}, sink, err
}

func TestConflictingKafkaOptionsAreRejected(t *testing.T) {
	for want, with := range map[string]map[string]string{
		"":                                   {"properties.security.protocol": "SASL_SSL", "username": "u", "password": "${secret:default/p}", "ca": "${secret:default/ca}"},
		"SSL does not support a user name":   {"security": "SSL", "username": "u"},
		"requires the username and password": {"security": "SASL_SSL", "username": "u"},
		"certificates require TLS":           {"ca": "x"},
		"no certificate found":               {"security": "SSL", "ca": "x"},
		"must be set together":               {"security": "SSL", "certificate": "x"},
		"when 'start' is set to 'group'":     {"scan.startup.mode": "group-offsets"},
		"expected earliest, latest, group":   {"start": "yesterday"},
		"'topic' or 'topic_pattern'":         {"topic-pattern": "a.*"},
		"class com.example.Handler is not":   {"security": "SASL_SSL", "mechanism": "OAUTHBEARER", "token": "${secret:default/t}", "properties.sasl.login.callback.handler.class": "com.example.Handler"},
		"at least 1s":                        {"transaction_timeout": "1 ms"},
		"one of the options 'token',":        {"security": "SASL_SSL", "mechanism": "OAUTHBEARER"},
		"and mechanism = AWS_MSK_IAM":        {"security": "SASL_SSL", "access_key": "k"},
		"or JAAS options":                    {"security": "SASL_SSL", "mechanism": "AWS_MSK_IAM", "jaas": `x required awsRoleArn="${secret:default/r}";`},
		"use an https:// URL":                {"format": "avro-confluent", "registry": "http://registry", "registry_ca": "x"},
		"cannot be combined with username":   {"security": "SASL_SSL", "username": "u", "properties.sasl.jaas.config": `x required username="me" password="${secret:default/p}";`},
		"expected PARTITION:OFFSET":          {"scan.startup.mode": "specific-offsets"},
		"requires the raw format":            {"topic_header": "h", "format": "json"},
	} {
		if _, _, err := about(t, with); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", with, err, want)
		}
	}
	for text, want := range map[string]string{
		`org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="a b=c;";`: "me a b=c;",
		"x required username=me password='p';": "me p", "${secret:default/login}": " ",
	} {
		if o := jaasOptions(text); o["username"]+" "+o["password"] != want {
			t.Errorf("%s: %q", text, o)
		}
	}
	_, traits, err := about(t, map[string]string{"sink.delivery-guarantee": "at-least-once", "key": rowSchema.Fields[0].Name})
	if err != nil || len(traits.Guarantees) != 1 || traits.Guarantees[0] != connector.AtLeastOnce || len(traits.Takes) != 2 {
		t.Errorf("%+v, %v", traits, err)
	}
}

func TestKafkaClustersDoNotShareAPoller(t *testing.T) {
	place := func(brokers, topic string) string {
		v, err := sourceSpec.Read(marshal(t, map[string]any{"brokers": brokers, "topic": topic}))
		if err != nil {
			t.Fatal(err)
		}
		return pollerPlace(connector.Env{}, v)
	}
	if place("a:9092", "t") == place("b:9092", "t") || place("a:9092", "t") != place("a:9092", "u") {
		t.Error("sources must share a lookout exactly if they have the same brokers")
	}
}

func TestANamespaceWithLimitsCannotUseTheServersIAMIdentity(t *testing.T) {
	v, err := sourceSpec.Read(marshal(t, map[string]any{"brokers": "a:9098", "topic": "t", "security": saslSSL, "mechanism": "AWS_MSK_IAM"}))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := clusterOf(sourceSpec, connector.Env{Guest: true}, v); !errors.Is(err, bucketoptions.ErrServerCredentials) {
		t.Error(err)
	}
}
