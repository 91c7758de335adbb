package planner

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/planversion"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

// setSourceDefaults enables the format options that released plan versions lack. See ADR 149.
func (p *placer) setSourceDefaults(kind string, options map[string]any, rows *schema.Schema) {
	spec, _ := connectors.SourceSpec(kind)
	format, _ := options["format"].(string)
	if spec.Has(formatoptions.FlexibleDates) && strings.HasSuffix(format, "-json") &&
		containsKind(rows.Fields, schema.Date32, schema.Time, schema.DateTime, schema.Timestamp) {
		p.enable(options, formatoptions.FlexibleDates)
	}
}

// setSinkDefaults is setSourceDefaults for a sink.
func (p *placer) setSinkDefaults(kind string, options map[string]any, rows *schema.Schema) {
	spec, _ := connectors.SinkSpec(kind)
	format, _ := options["format"].(string)
	if spec.Has(formatoptions.NonFinite) && (format == "" || strings.HasSuffix(format, "json")) && containsKind(rows.Fields, schema.Float32, schema.Float64) {
		p.enable(options, formatoptions.NonFinite)
	}
}

func (p *placer) enable(options map[string]any, name string) {
	if _, given := options[name]; !given && p.has(planversion.CorrectedValues) {
		options[name] = true
	}
}

// containsKind reports whether fields have a value of one of the kinds at any depth.
func containsKind(fields []schema.Field, kinds ...schema.Kind) bool {
	return slices.ContainsFunc(fields, func(f schema.Field) bool {
		t := &f.Type
		for t.Elem != nil {
			t = t.Elem
		}
		return slices.Contains(kinds, t.Kind) || containsKind(t.Fields, kinds...)
	})
}
