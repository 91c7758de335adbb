package statefunfile

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
)

const kinesisConnector = "kinesis"

// kinesisIn reads Kinesis streams, each as a separate ingress.
func (c *converter) kinesisIn(n *yaml.Node) {
	with := map[string]string{}
	start := begin{mode: "latest"}
	var id string
	var streams *yaml.Node
	c.fields(n, "a Kinesis ingress", lenient, table{
		"id":             func(v *yaml.Node) { id = c.text(v) },
		"awsRegion":      func(v *yaml.Node) { c.region(v, with) },
		"awsCredentials": func(v *yaml.Node) { c.credentials(v, with) },
		"startupPosition": func(v *yaml.Node) {
			if start = c.begin(v); start.mode == "group-offsets" || start.mode == "specific-offsets" {
				c.problem(v, "use 'earliest', 'latest' or 'date'", "Kinesis streams do not support %s", start.mode)
			}
		},
		"streams": func(v *yaml.Node) { streams = v },
	})
	c.routes(n, streams, "stream", "valueType", id, kinesisConnector, func(stream string) map[string]string {
		own := map[string]string{"stream": stream, "start": start.mode}
		for name, value := range with {
			own[name] = value
		}
		return own
	})
}

func (c *converter) region(n *yaml.Node, with map[string]string) {
	c.fields(n, "awsRegion", lenient, table{
		"type":     func(v *yaml.Node) { c.oneOf(v, "default", "specific", "custom-endpoint") },
		"id":       func(v *yaml.Node) { with["region"] = c.text(v) },
		"endpoint": func(v *yaml.Node) { with["endpoint"] = c.text(v) },
	})
}

func (c *converter) credentials(n *yaml.Node, with map[string]string) {
	profile := func(v *yaml.Node) {
		c.problem(v, "set AWS_PROFILE for the server, or use type basic with secretAccessKey: ${secret:NAME}", "AWS profiles in module.yaml are not supported")
	}
	c.fields(n, "awsCredentials", lenient, table{
		"type":            func(v *yaml.Node) { c.oneOf(v, "default", "basic", "profile") },
		"accessKeyId":     func(v *yaml.Node) { with["access_key"] = c.text(v) },
		"secretAccessKey": func(v *yaml.Node) { with["secret_key"] = c.text(v) },
		"profileName":     profile, "profilePath": profile,
	})
}

func (c *converter) oneOf(n *yaml.Node, all ...string) {
	if text := c.text(n); !slices.Contains(all, text) {
		c.problem(n, nearest.Suggest(text, all), "invalid type %q", text)
	}
}

// kinesisOut rejects a Kinesis egress: each record names its stream, but the connector writes only one.
func (c *converter) kinesisOut(n *yaml.Node) {
	c.problem(n, "use kind: "+kindTopicOut+", spec: {id: "+orElse(child(n, "id"), "NAMESPACE/NAME")+", topics: [STREAM, …]} and list every target "+
		"stream; then add a pipeline that copies each topic to the kinesis connector", "a Kinesis egress cannot be converted automatically, because each record specifies its own target stream")
}
