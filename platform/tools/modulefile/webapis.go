//go:build !light

package modulefile

import (
	_ "embed" // for the names of the time zones
	"fmt"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/sdk"
)

// webAPIs lists the files of sdk/typescript/web, each with the words by which a script can reach it. Bundling only those
// that a script mentions keeps the others out of its memory and its startup time.
var webAPIs = []struct {
	file     string
	mentions *lazyregexp.Regexp
}{
	{"encoding.ts", lazyregexp.New(`\b(atob|btoa|TextEncoder|TextDecoder)\b`)},
	{"self.ts", lazyregexp.New(`[^.\w]self\b`)},
	{"buffer.ts", lazyregexp.New(`\bBuffer\b`)},
	{"exception.ts", lazyregexp.New(`\bDOMException\b`)},
	{"bigint.ts", lazyregexp.New(`\basUintN\b`)},
	{"clone.ts", lazyregexp.New(`\bstructuredClone\b`)},
	{"microtask.ts", lazyregexp.New(`\bqueueMicrotask\b`)},
	{"digest.ts", lazyregexp.New(`\bsubtle\b`)},
	{"hex.ts", lazyregexp.New(`\b(to|from)Hex\b`)},
	{"url.ts", lazyregexp.New(`\bURL(SearchParams)?\b`)},
	{"regexpstatics.ts", lazyregexp.New(`\bRegExp(\.(\$|input|last|left|right)|\[)`)},
	{"intl.ts", lazyregexp.New(`\bIntl\b`)},
	{"collator.ts", lazyregexp.New(`\b(Collator|localeCompare|toLocale(Lower|Upper)Case)\b`)},
	{"numberformat.ts", lazyregexp.New(`\b(NumberFormat|toLocaleString)\b`)},
	{"datetimeformat.ts", lazyregexp.New(`\b(DateTimeFormat|toLocale(Date|Time)?String)\b`)},
}

const (
	// webNamespace prefixes the names of these files. Error locations skip them, as they skip all of node_modules.
	webNamespace = "node_modules/weir/web"
	webImport    = "weir:"
	zonesModule  = "zones"
	// listPrefix begins the name of a module that imports the listed files.
	listPrefix = "apis="
)

// webAPIsOf returns the module to inject for the web APIs that bundled code mentions, or nil. Every file imports each
// injected one, so injecting the files themselves would evaluate them in the wrong order.
func webAPIsOf(code []byte) []string {
	var files []string
	for _, a := range webAPIs {
		if a.mentions.Match(code) {
			files = append(files, a.file)
		}
	}
	if files == nil {
		return nil
	}
	return []string{webImport + listPrefix + strings.Join(files, ",")}
}

// webPlugin loads the web APIs.
var webPlugin = api.Plugin{Name: "web", Setup: func(b api.PluginBuild) {
	resolve := func(args api.OnResolveArgs) (api.OnResolveResult, error) {
		return api.OnResolveResult{Namespace: webNamespace, Path: path.Clean(strings.TrimPrefix(args.Path, webImport))}, nil
	}
	b.OnResolve(api.OnResolveOptions{Filter: "^" + webImport}, resolve)
	b.OnResolve(api.OnResolveOptions{Filter: ".", Namespace: webNamespace}, resolve)
	b.OnResolve(api.OnResolveOptions{Filter: "^(node:)?crypto$"}, func(args api.OnResolveArgs) (api.OnResolveResult, error) {
		// Packages import the short name on trial, or replace it for browsers.
		if b.InitialOptions.Platform == api.PlatformNode || args.Path == "crypto" && strings.Contains(args.Importer, "node_modules") {
			return api.OnResolveResult{}, nil
		}
		return api.OnResolveResult{Namespace: webNamespace, Path: "nodecrypto.ts"}, nil
	})
	b.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: webNamespace}, func(args api.OnLoadArgs) (api.OnLoadResult, error) {
		source, err := webSource(args.Path)
		return api.OnLoadResult{Contents: &source, Loader: api.LoaderTS}, err
	})
}}

func webSource(name string) (string, error) {
	if files, ok := strings.CutPrefix(name, listPrefix); ok {
		return `import "./` + strings.ReplaceAll(files, ",", `"; import "./`) + `"`, nil
	}
	if name == zonesModule {
		return zoneTable(), nil
	}
	source, err := sdk.WebAPIs.ReadFile("typescript/web/" + name)
	return string(source), err
}

// zoneNames are the names in the IANA time zone database, which package time cannot list.
//
//go:embed zonenames.txt
var zoneNames string

// lastZoneYear is late enough that each of the 14 possible calendars occurs between today and then.
const lastZoneYear = 2075

// zoneTable returns the module that sdk/typescript/web/zonedata.d.ts describes.
var zoneTable = sync.OnceValue(func() string {
	var lines []string
	positions := map[string]int{} // in lines, by transitions
	for name := range strings.FieldsSeq(zoneNames) {
		zone, err := time.LoadLocation(name)
		if err != nil {
			continue // a script that uses it gets a RangeError
		}
		transitions := transitionsOf(zone)
		if i, ok := positions[transitions]; ok {
			lines[i] = name + " " + lines[i]
			continue
		}
		positions[transitions], lines = len(lines), append(lines, name+"\t"+transitions)
	}
	return fmt.Sprintf("export const ZONES = %q, LAST_YEAR = %d", strings.Join(lines, "\n"), lastZoneYear)
})

func transitionsOf(zone *time.Location) string {
	at, previous := time.Date(1800, time.January, 1, 0, 0, 0, 0, zone), int64(0)
	_, offset := at.Zone()
	out := strconv.AppendInt(nil, int64(offset), 36)
	for {
		_, end := at.ZoneBounds()
		if end.IsZero() || end.Year() > lastZoneYear {
			return string(out)
		}
		if !end.After(at) { // on the last day of a leap year, ZoneBounds can return the start of that day
			end = at.Add(24 * time.Hour)
		}
		at = end
		if _, next := at.Zone(); next != offset {
			out = strconv.AppendInt(append(out, ' '), at.Unix()-previous, 36)
			out = strconv.AppendInt(append(out, ' '), int64(next), 36)
			previous, offset = at.Unix(), next
		}
	}
}
