package statefunfile

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinefile"
)

const greeter = `kind: io.statefun.endpoints.v2/http
spec:
  functions: com.example/*
  urlPathTemplate: https://bar.foo.com:8080/{function.name}
  maxNumBatchRequests: 500
  transport:
    type: io.statefun.transports.v1/okhttp
    timeouts: {call: 2 min, connect: 20sec, read: 500millisecond}
---
kind: io.statefun.endpoints.v2/http
spec:
  functions: async.example/*
  urlPathTemplate: https://async/
  transport:
    type: io.statefun.transports.v1/async
    call: 90000
    pool_ttl: 15s
    pool_size: 1024
    payload_max_bytes: 33554432
    trust_cacerts: /etc/ca.pem
    client_cert: /etc/client.crt
    client_key: /etc/client.key
---
kind: io.statefun.endpoints.v2/http
spec: {functions: plain.example/f, urlPathTemplate: 'http+unix:///run/f.sock/{function.name}'}
---
kind: io.statefun.endpoints.v2/http
spec: {functions: nested.example/f, urlPathTemplate: http://nested/, transport: {timeouts: {connect: 1 day}}}
---
kind: io.statefun.endpoints.v1/http
spec:
  functions: org.other/f
  urlPathTemplate: http://127.0.0.1:8000/
  timeouts: {call: 1minutes, write: 3seconds}
---
kind: io.weir.topic.v1/ingress
spec: {id: com.example/names, topic: names, start: latest, valueType: io.statefun.types/string, wrap: true, targets: [com.example/person, org.other/f]}
---
kind: io.weir.topic.v1/egress
spec: {id: com.example/greets, topic: greets}
---
kind: io.statefun.playground.v1/egress
spec: {port: 8091, topics: [greetings]}
---
kind: io.statefun.playground.v1/ingress
spec: {port: 8090}
`

func TestAModuleFileBecomesAPipelineFile(t *testing.T) {
	got, problems := Convert([]byte(greeter), "greets")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	want := `pipeline: greets
functions:
    remote:
        - types: [com.example/*]
          url: https://bar.foo.com:8080/{function.name}
          max_batch: 500
          call_timeout: 2m
          connect_timeout: 20s
          read_timeout: 500ms
        - types: [async.example/*]
          url: https://async/
          call_timeout: 1m30s
          connect_timeout: 20s
          write_timeout: 1m30s
          read_timeout: 1m30s
          tls: {ca_file: /etc/ca.pem, cert_file: /etc/client.crt, key_file: /etc/client.key}
        - types: [plain.example/f]
          url: http+unix:///run/f.sock/{function.name}
          call_timeout: 2m
          connect_timeout: 20s
          write_timeout: 2m
          read_timeout: 2m
        - types: [nested.example/f]
          url: http://nested/
          call_timeout: 1m
          connect_timeout: 24h
          write_timeout: 1m
          read_timeout: 1m
        - types: [org.other/f]
          url: http://127.0.0.1:8000/
          call_timeout: 1m
          write_timeout: 3s
    ingress:
        - name: com-example-names
          topic: names
          to: [com.example/person, org.other/f]
          typename: io.statefun.types/string
          wrap: true
          start: latest
    egress:
        - id: com.example/greets
          topic: greets
        - id: io.statefun.playground/greetings
          topic: greetings
`
	if got.Text != want {
		t.Errorf("have\n%s\nwant\n%s", got.Text, want)
	}
	var warned []string
	for _, w := range got.Warnings {
		warned = append(warned, strings.Fields(w.Message)[0])
	}
	if want := []string{"pool_ttl", "pool_size", "payload_max_bytes", "playground", "playground"}; !slices.Equal(warned, want) || len(got.Topics) != 1 {
		t.Errorf("%v %v", got.Warnings, got.Topics)
	}
	// The result is a valid pipeline file.
	if _, problems := pipelinefile.Parse([]byte(got.Text)); len(problems) > 0 {
		t.Error(problems)
	}
}

func TestUnsupportedSettingsAreRejectedByName(t *testing.T) {
	endpoint := "kind: io.statefun.endpoints.v2/http\nspec: {functions: a/*, urlPathTemplate: 'http://x/'}\n---\n"
	kafka := func(spec string) string {
		return "kind: io.statefun.kafka.v1/ingress\nspec: {id: a/in, address: 'k:9092', topics: [{topic: names, valueType: a/Name, targets: [a/b]}], " + spec + "}\n"
	}
	stream := func(spec string) string {
		return "kind: io.statefun.kinesis.v1/ingress\nspec: {id: a/in, streams: [{stream: names, valueType: a/Name, targets: [a/b]}], " + spec + "}\n"
	}
	v2 := func(spec string) string {
		return "kind: io.statefun.endpoints.v2/http\nspec: {functions: b/*, urlPathTemplate: 'https://x/', " + spec + "}\n"
	}
	in := func(spec string) string { return "kind: io.weir.topic.v1/ingress\nspec: {" + spec + "}\n" }
	for text, want := range map[string]string{
		kafka("startupPosition: {type: earlyest}"):                                               `did you mean "earliest"?`,
		kafka("startupPosition: {type: group-offsets}"):                                          "this option is required when 'start' is set to 'group'",
		kafka("startupPosition: {type: specific-offsets, offsets: [{names: 4}]}"):                `invalid partition "names"`,
		kafka("startupPosition: {type: date, date: yesterday}"):                                  `invalid date "yesterday"`,
		kafka("properties: [{ssl.truststore.location: /jks}]"):                                   "Kafka client property ssl.truststore.location has no equivalent in a pipeline file; provide certificates in PEM format",
		kafka("properties: [{interceptor.classes: x.Y}]"):                                        "Kafka client property interceptor.classes has no equivalent in a pipeline file",
		kafka("autoOffsetResetPosition: none"):                                                   `invalid autoOffsetResetPosition "none"`,
		"kind: io.statefun.kafka.v1/ingress\nspec: {id: a/in, address: 'k:9092'}\n":              "a kafka ingress requires an 'id' field and a list of topics",
		"kind: io.statefun.kafka.v1/egress\nspec: {id: a/out}\n":                                 `option "brokers": this option is required`,
		"kind: io.statefun.kafka.v1/egress\nspec: {id: a/out, deliverySemantic: {type: once}}\n": `invalid deliverySemantic type "once"`,
		"kind: io.statefun.kinesis.v1/egress\nspec: {id: a/out}\n":                               "spec: {id: a/out, topics: [STREAM, …]}",
		stream("awsCredentials: {type: profile, profileName: x}"):                                "AWS profiles in module.yaml are not supported",
		stream("startupPosition: {type: group-offsets}"):                                         "Kinesis streams do not support group-offsets",
		stream("awsRegion: {type: spezific}"):                                                    `did you mean "specific"?`,
		"kind: io.statefun.endpoint.v2/http\nspec: {}\n":                                         `did you mean "io.statefun.endpoints.v2/http"?`,
		"version: '2.0'\nmodule: {}\n":                                                           `the module has version "2.0", but StateFun supports only 3.0`,
		"version: '3.0'\nmodule: {meta: {type: embedded}, spec: {}}\n":                           `module type "embedded" is not supported`,
		"version: '3.0'\nmodule: {meta: {type: remote}, spec: {egresses: [{egress: {}}]}}\n":     "requires the fields 'meta.type' and 'spec'",
		"kind: statefun.kafka.io/generic-egress\nspec: {id: a/out}\n":                            "change the kind to io.statefun.kafka.v1/ingress or io.statefun.kafka.v1/egress",
		"kind: io.weir.topic.v1/egress\nspec: {id: a/b, topc: x}\n":                              `line 5, column 17: unknown field "topc" in io.weir.topic.v1/egress; did you mean "topic"?`,
		"kind: io.weir.topic.v1/egress\nspec: {id: a, topic: x}\n":                               "specify the egress ID in the form NAMESPACE/NAME",
		"kind: io.weir.topic.v1/egress\nspec: {id: a/b, id: c/d}\n":                              `duplicate field "id"`,
		"kind: io.weir.topic.v1/egress\nspec: {id: [a], topic: x}\n":                             "expected a string",
		in("topic: x"): "requires the fields 'topic', 'valueType' and 'targets'",
		in("topic: x, valueType: t, targets: a/b"):                                                                       "expected a list",
		in("topic: x, valueType: t, targets: [a/*]"):                                                                     "invalid function address",
		in("topic: x, valueType: t, targets: [a/b], wrap: maybe"):                                                        "invalid boolean",
		in("topic: x, valueType: t, targets: [a/b], start: earlyest"):                                                    `did you mean "earliest"?`,
		in("id: '!', topic: x, valueType: t, targets: [a/b]"):                                                            "invalid ingress ID",
		in("topic: x, valueType: t, targets: [a/b]") + "---\n" + in("topic: x, valueType: t, targets: [a/b]"):            `duplicate ingress "x"`,
		"kind: io.statefun.endpoints.v2/http\nspec: {functions: '*'}\n":                                                  "invalid function address",
		"kind: io.statefun.endpoints.v2/http\nspec: {functions: a/*, urlPathTemplate: 'http://y/'}\n":                    `functions "a/*" is already defined on line 2`,
		"kind: io.statefun.endpoints.v2/http\nspec: {functions: b/*, urlPathTemplate: 'http://{function.namespace}/'}\n": "line 5, column 41: invalid endpoint",
		"kind: x\n":                             "missing the 'kind' or 'spec' field",
		"- a\n":                                 "not a mapping",
		v2("transport: {call: soon}"):           `invalid duration "soon"`,
		v2("transport: {timeouts: {call: 0s}}"): "out of range: expected 1 millisecond",
		v2("transport: {timeouts: {call: 9999999999s}}"):         `invalid duration "9999999999s"`,
		v2("maxNumBatchRequests: many"):                          "invalid message count",
		v2("transport: {type: io.statefun.transports.v1/asinc}"): `did you mean "io.statefun.transports.v1/async"?`,
		v2("transport: {trust_cacerts: 'classpath:ca.pem'}"):     "classpath resources are not supported",
		v2("transport: {trust_cacerts: 'https://x/ca.pem'}"):     "remote URLs are not supported",
		v2("transport: {client_cert: /c}"):                       "must be set together",
		v2("transport: {client_key_password: /p}"):               "password-protected keys",
	} {
		got, problems := Convert([]byte(endpoint+text), "p")
		found := false
		for _, p := range problems {
			found = found || strings.Contains(p.Error(), want)
		}
		if got != nil || !found {
			t.Errorf("%q: %v, want %q", text, problems, want)
		}
	}
	if _, problems := Convert([]byte("kind: io.statefun.playground.v1/ingress\nspec: {port: 1}\n"), "p"); len(problems) != 1 {
		t.Error(problems)
	}
}

func TestIgnoredFieldsCauseAWarning(t *testing.T) {
	got, problems := Convert([]byte("kind: io.statefun.endpoints/http\nspec: &s {functions: a/*, urlPathTemplate: 'http://x/', maxRetries: 5, timeout: {}}\nmore: *s\n"), "p")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var said []string
	for _, w := range got.Warnings {
		said = append(said, w.Error())
	}
	want := []string{
		`line 3, column 1: unknown field "more" in a document is ignored`,
		`line 2, column 57: unknown field "maxRetries" in an endpoint is ignored`,
		`line 2, column 72: unknown field "timeout" in an endpoint is ignored; did you mean "timeouts"?`,
	}
	if !slices.Equal(said, want) {
		t.Errorf("%q\nwant %q", said, want)
	}
}

func TestFilesAreReadAsStateFunReadsThem(t *testing.T) {
	const legacy = `version: "3.0"
module:
  meta: {type: remote}
  spec:
    endpoints:
      - endpoint:
          meta: {kind: http}
          spec: {functions: a/*, urlPathTemplate: "http://x/", timeouts: {call: 1minutes}, maxNumBatchRequests: 10000}
    ingresses:
      - ingress: {meta: {type: io.weir.topic.v1/ingress, id: a/names}, spec: {topic: names, valueType: a/Name, targets: [a/b]}}
    egresses:
      - egress: {meta: {type: io.weir.topic.v1/egress, id: a/out}, spec: {topic: out, topics: {greets.v1: greets}}}
`
	endpoint := func(spec string) string {
		return "kind: io.statefun.endpoints.v1/http\nspec: {functions: a/*, urlPathTemplate: 'https://x/'" + spec + "}\n"
	}
	const plain = "        - types: [a/*]\n          url: https://x/\n"
	for name, c := range map[string]struct{ text, want string }{
		"an end of documents":    {endpoint("") + "---\n", plain},
		"a document of comments": {"# names\n---\n# of no use\n---\n" + endpoint("") + "---\n# the end\n", plain},
		"as many as there are":   {endpoint(", maxNumBatchRequests: -1"), plain + "          max_batch: 100000\n"},
		"more than there are":    {endpoint(", maxNumBatchRequests: 2000000"), plain + "          max_batch: 100000\n"},
		"a single file of the past": {legacy, `        - types: [a/*]
          url: http://x/
          max_batch: 10000
          call_timeout: 1m
    ingress:
        - name: a-names
          topic: names
          to: [a/b]
          typename: a/Name
    egress:
        - id: a/out/greets.v1
          topic: greets
        - id: a/out
          topic: out
`},
		"files as URLs": {
			strings.Replace(endpoint(", transport: {type: io.statefun.transports.v1/okhttp, trust_cacerts: 'file:/etc/my%20ca.pem', client_cert: 'file:///c', client_key: ~/k}"), "v1/http", "v2/http", 1),
			plain + "          tls: {ca_file: /etc/my ca.pem, cert_file: /c, key_file: ~/k}\n",
		},
	} {
		got, problems := Convert([]byte(c.text), "p")
		if len(problems) > 0 {
			t.Errorf("%s: %v", name, problems)
			continue
		}
		if want := "pipeline: p\nfunctions:\n    remote:\n" + c.want; got.Text != want || len(got.Warnings) > 0 {
			t.Errorf("%s: have\n%s\nwant\n%s%v", name, got.Text, want, got.Warnings)
		}
	}
}

func TestKafkaTopicsBecomeIngressesAndEgresses(t *testing.T) {
	const text = `kind: io.statefun.endpoints.v1/http
spec: {functions: a/*, urlPathTemplate: 'http://x/'}
---
kind: io.statefun.kafka.v1/ingress
spec:
  id: com.example/users
  address: kafka-broker:9092
  consumerGroupId: my-consumer-group
  startupPosition: {type: specific-offsets, offsets: [user-topic/0: 91, user-topic/1: 11]}
  topics:
    - {topic: user-topic, valueType: com.example/User, targets: [a/greeter, a/audit]}
    - {topic: names, valueType: io.statefun.types/string, targets: [a/greeter]}
  properties: [isolation.level: read_uncommitted, fetch.min.bytes: 100]
---
kind: io.statefun.kafka/ingress
spec:
  id: com.example/old
  startupPosition: {type: date, date: 2020-02-01 04:15:00.00 Z}
  autoOffsetResetPosition: earliest
  topics: [{topic: old, valueType: a/Old, targets: [a/greeter]}]
  properties:
    - bootstrap.servers: k:9092
    - security.protocol: SASL_SSL
    - sasl.mechanism: SCRAM-SHA-512
    - sasl.jaas.config: x.ScramLoginModule required username="u" password="${secret:kafka}";
---
kind: io.statefun.kinesis.v1/ingress
spec:
  id: com.example/clicks
  awsRegion: {type: specific, id: eu-west-1}
  awsCredentials: {type: basic, accessKeyId: AK, secretAccessKey: "${secret:aws}"}
  startupPosition: {type: earliest}
  streams: [{stream: clicks, valueType: a/Click, targets: [a/greeter]}]
---
kind: io.statefun.kafka.v1/egress
spec:
  id: com.example/out
  address: kafka-broker:9092
  deliverySemantic: {type: exactly-once, transactionTimeout: 15min}
`
	got, problems := Convert([]byte(text), "p")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	want := `pipeline: p
functions:
    remote:
        - types: [a/*]
          url: http://x/
    ingress:
        - name: com-example-users-user-topic
          connector: kafka
          to: [a/greeter, a/audit]
          typename: com.example/User
          options:
            auto_offset_reset: latest
            brokers: kafka-broker:9092
            group: my-consumer-group
            isolation: read_uncommitted
            start: specific-offsets
            start_offsets: 0:91;1:11
            topic: user-topic
        - name: com-example-users-names
          connector: kafka
          to: [a/greeter]
          typename: io.statefun.types/string
          options:
            auto_offset_reset: latest
            brokers: kafka-broker:9092
            group: my-consumer-group
            isolation: read_uncommitted
            start: group
            topic: names
        - name: com-example-old-old
          connector: kafka
          to: [a/greeter]
          typename: a/Old
          options:
            auto_offset_reset: earliest
            brokers: k:9092
            jaas: x.ScramLoginModule required username="u" password="${secret:kafka}";
            mechanism: SCRAM-SHA-512
            security: SASL_SSL
            start: "2020-02-01T04:15:00Z"
            topic: old
        - name: com-example-clicks-clicks
          connector: kinesis
          to: [a/greeter]
          typename: a/Click
          options:
            access_key: AK
            region: eu-west-1
            secret_key: ${secret:aws}
            start: earliest
            stream: clicks
    egress:
        - id: com.example/out
          connector: kafka
          guarantee: exactly_once
          options:
            brokers: kafka-broker:9092
            topic_header: Weir-Topic
            transaction_timeout: 15m0s
`
	if got.Text != want || len(got.Warnings) != 1 || !strings.Contains(got.Warnings[0].Message, "fetch.min.bytes") {
		t.Errorf("have\n%s%v\nwant\n%s", got.Text, got.Warnings, want)
	}
}

func FuzzConvert(f *testing.F) {
	f.Add([]byte(greeter))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, problems := Convert(b, "p"); (got == nil) == (len(problems) == 0) {
			t.Errorf("%v and %v", got, problems)
		}
	})
}
