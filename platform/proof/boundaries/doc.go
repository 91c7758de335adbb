// Package boundaries tests that values cross Weir's formats and connectors unchanged.
//
// A boundary is one direction of one format or connector, with another implementation on the far side: a library, or the
// database itself. Each boundary receives generated columns of every type, with the edge values of that type. A value
// must arrive exactly or be rejected, and the tables in exceptions_test.go must explain every rejection and every change.
package boundaries
