// Command conformance is all cases in one module.
package main

import (
	_ "github.com/weirstream/weir/sdk/conformance/cases/broadcast"
	_ "github.com/weirstream/weir/sdk/conformance/cases/changelog"
	_ "github.com/weirstream/weir/sdk/conformance/cases/columns"
	_ "github.com/weirstream/weir/sdk/conformance/cases/endless"
	_ "github.com/weirstream/weir/sdk/conformance/cases/endpoints"
	_ "github.com/weirstream/weir/sdk/conformance/cases/enrich"
	_ "github.com/weirstream/weir/sdk/conformance/cases/entries"
	_ "github.com/weirstream/weir/sdk/conformance/cases/event_timer"
	_ "github.com/weirstream/weir/sdk/conformance/cases/fee"
	_ "github.com/weirstream/weir/sdk/conformance/cases/files"
	_ "github.com/weirstream/weir/sdk/conformance/cases/graph"
	_ "github.com/weirstream/weir/sdk/conformance/cases/inputs"
	_ "github.com/weirstream/weir/sdk/conformance/cases/items"
	_ "github.com/weirstream/weir/sdk/conformance/cases/keys"
	_ "github.com/weirstream/weir/sdk/conformance/cases/logs"
	_ "github.com/weirstream/weir/sdk/conformance/cases/mask"
	_ "github.com/weirstream/weir/sdk/conformance/cases/mean"
	_ "github.com/weirstream/weir/sdk/conformance/cases/messages"
	_ "github.com/weirstream/weir/sdk/conformance/cases/nested"
	_ "github.com/weirstream/weir/sdk/conformance/cases/predict"
	_ "github.com/weirstream/weir/sdk/conformance/cases/processing_timer"
	_ "github.com/weirstream/weir/sdk/conformance/cases/races"
	_ "github.com/weirstream/weir/sdk/conformance/cases/refusals"
	_ "github.com/weirstream/weir/sdk/conformance/cases/rows"
	_ "github.com/weirstream/weir/sdk/conformance/cases/settings"
	_ "github.com/weirstream/weir/sdk/conformance/cases/side"
	_ "github.com/weirstream/weir/sdk/conformance/cases/span"
	_ "github.com/weirstream/weir/sdk/conformance/cases/traps"
	_ "github.com/weirstream/weir/sdk/conformance/cases/value"
	_ "github.com/weirstream/weir/sdk/conformance/cases/windows"
	_ "github.com/weirstream/weir/sdk/conformance/cases/workflows"
)

func main() {}
