// Package heavy lists the built-in connectors whose clients are slow to compile and link.
//
// Most of the platform depends on package all, so that package does not import them: they would more than double the link
// time of each test binary. Programs, and the tests that use these connectors, add them with all.Include.
package heavy
