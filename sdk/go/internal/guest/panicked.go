package guest

import (
	"fmt"
	"path"
	"runtime"
	"strconv"
	"strings"
)

// panicked formats a panic as a failure reason, with the line of user code in which it happened. The function that
// recovers the panic must call it.
func panicked(why any) string {
	if text, ok := why.(branchPanic); ok {
		return string(text)
	}
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	place, begun := "", false
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if strings.HasPrefix(f.Function, "runtime.") {
			begun = true // the frames above belong to the recovery
			continue
		}
		if !begun {
			continue
		}
		line := path.Base(f.File) + ":" + strconv.Itoa(f.Line) + ": "
		if isUsers(f.Function) {
			return "panic: " + line + fmt.Sprint(why)
		}
		if place == "" {
			place = line
		}
	}
	return "panic: " + place + fmt.Sprint(why)
}

// isUsers reports whether a function belongs neither to the standard library, whose packages have no domain, nor to
// this SDK.
func isUsers(function string) bool {
	function, _, _ = strings.Cut(function, "[")
	if inside, ok := strings.CutPrefix(function, "github.com/weirstream/weir/sdk/go"); ok {
		return strings.HasPrefix(inside, "_test.")
	}
	domain, _, deep := strings.Cut(function, "/")
	return strings.HasPrefix(function, "main.") || deep && strings.Contains(domain, ".")
}
