// Package expressions compares Weir's scalar functions and operators with PostgreSQL and Flink, over generated columns.
package expressions
