package wasmhost

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/wasmhost/rewrite"
	"github.com/weirstream/weir/wasmhost/sourcelines"
)

// mostGoFrames equals the number of frames that the engine reports for other languages.
const mostGoFrames = 30

// goFrames returns the stack of a Go program, or nil for other programs. Go keeps its stack and its line table in linear
// memory. The engine knows functions only by number, and only those that have not been resumed since.
func (in *Instance) goFrames(frames []string) []string {
	if !in.module.report.Go || in.mod == nil || in.mem == nil || len(frames) == 0 {
		return nil
	}
	end := in.mod.ExportedGlobal(rewrite.GlobalName(0)) // Go's stack pointer
	memory, ok := in.mem.Read(0, in.mem.Size())
	if end == nil || !ok {
		return nil
	}
	stack := sourcelines.ReadGo(memory)
	if stack == nil {
		return nil
	}
	running, known := in.goFunction(stack, frames[0])
	if !known {
		return nil
	}
	found := stack.Frames(uint32(end.Get()), running, mostGoFrames)
	if !slices.ContainsFunc(found, placed.MatchString) {
		// The Go runtime exits on a separate stack, after it has printed the program's stack.
		found = append(found, saidFrames(in.log.lines())...)
	}
	if !slices.ContainsFunc(found, placed.MatchString) {
		// The runtime also allocates and grows stacks on that stack. The engine still has the caller, but not its line.
		for _, frame := range frames {
			if n, known := in.goFunction(stack, frame); known && placed.MatchString(stack.Function(n)) {
				return append(found, stack.Function(n))
			}
		}
	}
	return found
}

// goFunction returns Go's number for the function in one of the engine's frames.
func (in *Instance) goFunction(stack *sourcelines.GoStack, frame string) (n uint32, known bool) {
	if at := signature.FindStringIndex(frame); at != nil {
		frame = frame[:at[0]]
	}
	if index, err := strconv.Atoi(strings.TrimPrefix(frame, "$")); err == nil {
		return sourcelines.Numbered(index - len(in.module.report.Imports) - 1), true // and the meter's own import
	}
	return stack.Named(frame)
}

// goLine matches the line below each function in a Go stack trace.
var goLine = regexp.MustCompile(`^\t.*?([^/]+\.go):(\d+)`)

// saidFrames returns the user's functions from the first stack trace in the log.
func saidFrames(lines []string) (frames []string) {
	for i, line := range lines {
		at, end := goLine.FindStringSubmatch(line), 0
		if i > 0 {
			end = strings.LastIndexByte(lines[i-1], '(')
		}
		if line == "" && frames != nil {
			return frames
		}
		if at == nil || end <= 0 {
			continue
		}
		n, _ := strconv.Atoi(at[2]) // digits
		if f := sourcelines.GoFrame(lines[i-1][:end], sourcelines.Place{File: at[1], Line: n}); placed.MatchString(f) {
			frames = append(frames, f)
		}
	}
	return frames
}
