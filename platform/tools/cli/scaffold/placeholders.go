package scaffold

import (
	"fmt"
	"strings"
)

// placeholders returns the replacements for a project's files. ADR 192 explains why they are not Go templates.
func (p Project) placeholders() *strings.Replacer {
	command, purpose := p.Unit, "run the unit tests"
	if command == "" {
		command, purpose = "./build.sh", "build "+p.File
	}
	before, after := fmt.Sprintf("\n[[package]]\nname = %q\nversion = \"0.1.0\"\ndependencies = [\n \"weir\",\n]\n", p.Crate), ""
	if p.Crate > "weir" { // Cargo.lock is sorted by name
		before, after = after, before
	}
	return strings.NewReplacer(
		"{{.Name}}", p.Name, "{{.SDK}}", p.SDK, "{{.File}}", p.File, "{{.Module}}", p.Module, "{{.Crate}}", p.Crate,
		"{{.FirstStep}}", fmt.Sprintf("%-26s# %s", command, purpose), "{{.LockBefore}}", before, "{{.LockAfter}}", after,
	)
}
