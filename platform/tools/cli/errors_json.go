package cli

import "encoding/json"

// fileProblem is an error at a position of a file. The line is 0 if it concerns the whole file.
type fileProblem struct {
	File    string `json:"file"`
	Line    uint32 `json:"line"`
	Column  uint32 `json:"column"`
	Message string `json:"message"`
	Hint    string `json:"hint"`
}

// exitNames contains the names that weir help exit-codes uses.
var exitNames = map[int]string{
	ExitFailure: "failure", ExitUsage: "usage", ExitNotFound: "not_found", ExitRefused: "rejected", ExitConflict: "conflict", ExitUnreachable: "unreachable",
	ExitDenied: "denied", ExitDiffers: "differs", ExitInconclusive: "inconclusive", ExitInterrupted: "interrupted",
}

// printErrorJSON writes a failure as the last line of standard error.
func (a *app) printErrorJSON(f *failure) {
	out := struct {
		Code     string        `json:"code"`
		Exit     int           `json:"exit_code"`
		Message  string        `json:"message"`
		Hint     string        `json:"hint"`
		Problems []fileProblem `json:"problems"`
	}{exitNames[f.exit], f.exit, f.text, f.hint, append([]fileProblem{}, a.problems...)}
	if f.text == "" && len(a.problems) > 0 {
		out.Message, out.Hint = a.problems[0].Message, a.problems[0].Hint
	}
	encoder := json.NewEncoder(a.env.Stderr)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(map[string]any{"error": out}) // there is no other place to report an error
}
