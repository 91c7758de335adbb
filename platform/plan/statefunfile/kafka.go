package statefunfile

import (
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
)

const kafkaConnector = "kafka"

// kafkaIn reads Kafka topics, each as a separate ingress. It keeps StateFun's start position and handling of missing
// data. Contrary to its documentation, StateFun starts at the latest record.
func (c *converter) kafkaIn(n *yaml.Node) {
	with := map[string]string{"auto_offset_reset": "latest"}
	start := begin{mode: "latest"}
	var id string
	var topics *yaml.Node
	c.fields(n, "a Kafka ingress", lenient, table{
		"id":              func(v *yaml.Node) { id = c.text(v) },
		"address":         func(v *yaml.Node) { with["brokers"] = c.text(v) },
		"consumerGroupId": func(v *yaml.Node) { with["group"] = c.text(v) },
		"autoOffsetResetPosition": func(v *yaml.Node) {
			if with["auto_offset_reset"] = strings.ToLower(c.text(v)); with["auto_offset_reset"] != "earliest" && with["auto_offset_reset"] != "latest" {
				c.problem(v, "use 'earliest' or 'latest'", "invalid autoOffsetResetPosition %q", v.Value)
			}
		},
		"startupPosition": func(v *yaml.Node) { start = c.begin(v) },
		"properties":      func(v *yaml.Node) { c.properties(v, with) },
		"topics":          func(v *yaml.Node) { topics = v },
	})
	c.routes(n, topics, "topic", "valueType", id, kafkaConnector, func(topic string) map[string]string {
		own := map[string]string{"topic": topic, "start": start.mode}
		for name, value := range with {
			own[name] = value
		}
		if start.mode != "specific-offsets" {
			return own
		}
		if own["start_offsets"] = strings.Join(start.offsets[topic], ";"); own["start_offsets"] == "" { // as if the group had no offset
			delete(own, "start_offsets")
			if own["start"] = "group"; own["group"] == "" {
				own["start"] = own["auto_offset_reset"]
			}
		}
		return own
	})
}

// begin is a startupPosition.
type begin struct {
	mode    string
	offsets map[string][]string // by topic, each as PARTITION:OFFSET
}

func (c *converter) begin(n *yaml.Node) begin {
	b := begin{mode: "latest", offsets: map[string][]string{}}
	date := ""
	c.fields(n, "startupPosition", lenient, table{
		"type": func(v *yaml.Node) {
			modes := []string{"group-offsets", "earliest", "latest", "specific-offsets", "date"}
			if b.mode = c.text(v); !slices.Contains(modes, b.mode) {
				c.problem(v, nearest.Suggest(b.mode, modes), "invalid startupPosition type %q", b.mode)
			}
		},
		"date": func(v *yaml.Node) { date = c.moment(v) },
		"offsets": func(v *yaml.Node) {
			c.pairs(v, "use a list such as [orders/0: 42]", func(key, value *yaml.Node) {
				at := strings.LastIndexByte(key.Value, '/')
				if at < 0 {
					c.problem(key, "use TOPIC/PARTITION: OFFSET", "invalid partition %q", key.Value)
					return
				}
				b.offsets[key.Value[:at]] = append(b.offsets[key.Value[:at]], key.Value[at+1:]+":"+c.text(value))
			})
		},
	})
	if b.mode == "date" {
		if b.mode = date; date == "" && len(c.problems) == 0 {
			c.problem(n, "add a 'date' field, such as date: 2020-02-01 04:15:00.000 +0000", "the 'date' field is required when the startupPosition type is 'date'")
		}
	}
	return b
}

// layouts are the date format that StateFun parses and the one in its documentation.
var layouts = []string{"2006-01-02 15:04:05.999999999 -0700", "2006-01-02 15:04:05.999999999 Z07:00", time.RFC3339Nano}

func (c *converter) moment(n *yaml.Node) string {
	text := c.text(n)
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC().Format(time.RFC3339Nano)
		}
	}
	c.problem(n, "use a value such as 2020-02-01 04:15:00.000 +0000", "invalid date %q", text)
	return ""
}

// pairs reads a list of mappings with one field each, or one mapping.
func (c *converter) pairs(n *yaml.Node, hint string, visit func(key, value *yaml.Node)) {
	all := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		all = n.Content
	}
	for _, one := range all {
		if one = resolve(one); one.Kind != yaml.MappingNode {
			c.problem(one, hint, "expected a mapping")
			continue
		}
		for i := 0; i+1 < len(one.Content); i += 2 {
			visit(one.Content[i], resolve(one.Content[i+1]))
		}
	}
}

// tuning contains the prefixes of Kafka client properties that affect only performance and timeouts, not the data.
var tuning = []string{
	"client.id", "fetch.", "max.", "receive.buffer.", "send.buffer.", "request.timeout.", "session.timeout.", "heartbeat.", "reconnect.", "retry.", "retries", "metadata.",
	"connections.", "batch.size", "linger.", "buffer.", "delivery.timeout.", "enable.auto.commit", "auto.commit.", "enable.idempotence", "acks", "socket.", "default.api.", "check.crcs",
}

// properties reads Kafka client properties. Those that affect which records are read, or authentication, are converted
// or rejected.
func (c *converter) properties(n *yaml.Node, with map[string]string) {
	c.pairs(n, "use a list such as [isolation.level: read_committed]", func(key, value *yaml.Node) {
		name, text := key.Value, c.text(value)
		switch {
		case name == "auto.offset.reset", name == "transaction.timeout.ms":
			c.warn(key, "", "property %s has no effect in StateFun, which has a dedicated field for it", name)
		case name == "ssl.endpoint.identification.algorithm" && text == "https", strings.HasSuffix(name, "store.type") && text == "PEM":
			// it has an equivalent option
		case name == "flink.partition-discovery.interval-millis":
			with["discovery_interval"] = text + "ms"
		case strings.HasSuffix(name, "deserializer") || strings.HasSuffix(name, "serializer"):
			c.warn(key, "", "property %s is ignored: records are read and written as raw bytes", name)
		default:
			for _, t := range tuning {
				if strings.HasPrefix(name, t) {
					c.warn(key, "", "property %s is ignored: it has no equivalent and does not affect records", name)
					return
				}
			}
			if option := "properties." + name; c.known(kafkaConnector, option) {
				if with[option] = text; name == "bootstrap.servers" || name == "group.id" { // the fields take precedence
					delete(with, option)
					short := map[string]string{"bootstrap.servers": "brokers", "group.id": "group"}[name]
					if with[short] == "" {
						with[short] = text
					}
				}
				return
			}
			c.problem(key, kafkaInstead(name), "the Kafka client property %s has no equivalent in a pipeline file", name)
		}
	})
}

// kafkaInstead returns the alternative to a known unsupported property.
func kafkaInstead(name string) string {
	switch {
	case strings.HasPrefix(name, "ssl.") && strings.Contains(name, "store"):
		return "provide certificates in PEM format with ssl.truststore.certificates, ssl.keystore.certificate.chain and " +
			"ssl.keystore.key, and the key as ${secret:NAME}; keytool -exportcert -rfc exports certificates from a keystore"
	case strings.HasPrefix(name, "sasl."):
		return "authenticate with sasl.mechanism GSSAPI, PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 and sasl.jaas.config"
	}
	return "remove the property, or list the supported options with: weir connector info kafka"
}

// kafkaOut writes to the topics that records name.
func (c *converter) kafkaOut(n *yaml.Node) {
	with := map[string]string{"topic_header": outbox.TopicHeader}
	guarantee, id := "at_least_once", ""
	c.fields(n, "a Kafka egress", lenient, table{
		"id":         func(v *yaml.Node) { id = c.egressID(v) },
		"address":    func(v *yaml.Node) { with["brokers"] = c.text(v) },
		"properties": func(v *yaml.Node) { c.properties(v, with) },
		"deliverySemantic": func(v *yaml.Node) {
			c.fields(v, "deliverySemantic", lenient, table{
				"type": func(v *yaml.Node) {
					switch kind := c.text(v); kind {
					case "exactly-once":
						guarantee = "exactly_once"
					case "at-least-once", "none": // records are never dropped on purpose
					default:
						c.problem(v, nearest.Suggest(kind, []string{"none", "at-least-once", "exactly-once"}), "invalid deliverySemantic type %q", kind)
					}
				},
				"transactionTimeout":       func(v *yaml.Node) { with["transaction_timeout"] = c.duration(v) },
				"transactionTimeoutMillis": func(v *yaml.Node) { with["transaction_timeout"] = c.duration(v) },
			})
		},
	})
	delete(with, "group")
	c.give(n, id, kafkaConnector, guarantee, with)
}
