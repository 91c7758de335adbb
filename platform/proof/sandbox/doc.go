// Package sandbox tests that a module computes the same results after Weir has rewritten and compiled it as in two
// independent executions: native code, and wazero's interpreter on the original module.
//
// The tests run a sample by default, and everything with the flag -full (go tool task sandbox).
package sandbox
