// Package sqlvalue defines when two values are equal, how they are ordered, which form represents equal values, and how
// a value is converted to another type. Code that needs one of these facts calls this package. Kernels that work on
// whole columns or on stored bytes can have their own code, and kernels_test.go compares them with this package.
//
// # Relations
//
// "Equal" has three meanings:
//
//	                     NULL, NULL  NaN, NaN  -0.0, 0.0  map order  used by
//	SQL equality         unknown     differ    equal      ignored    =, IN, joins, array functions, map subscripts
//	grouping equality    equal       equal     equal      ignored    GROUP BY, DISTINCT, state keys, partitioning
//	row identity         equal       equal     equal      counts     a retraction that finds its row by its bytes
//
// Equal is SQL equality. Within an array, map or row, it treats NULL as equal to NULL. The operators <, <=, > and >=
// agree with Compare, except that they are false if an operand is NaN.
//
// NotDistinct is grouping equality, and Compare is the total order whose ties are the groups. ORDER BY, MIN, MAX,
// GREATEST and the comparisons of the PostgreSQL dialect use that order. Each sort chooses the position of a top-level
// NULL.
//
// Row identity is equality of the bytes of package packed. It agrees with grouping equality for values that have passed
// through SortEntries, which the planner applies to changelogs without a key.
//
// # Types
//
//   - FALSE is less than TRUE.
//   - Integers, dates, times and intervals compare as 64-bit integers, whatever their width.
//   - A FLOAT compares as the DOUBLE with the same value. In the total order, NaN is greater than infinity.
//   - Decimals compare by value. The binder converts operands to one scale, and keys do not depend on the scale.
//   - Times have microseconds, and all of them count. The precision of a type applies only in a cast and in text,
//     because sources do not truncate.
//   - Strings, binary strings and variants compare by their bytes, without padding or collation.
//   - Arrays and rows compare part by part. NULL is the greatest part, and a prefix is less than the whole.
//   - Maps and multisets compare as the arrays of their entries, sorted by key.
//
// # Canonical form
//
// The canonical form of a value is the one that represents its group: a positive zero, one NaN (CanonicalFloat), and
// entries in the order of their keys (SortEntries). Package abi/key encodes scalars in that form, and AppendKey encodes
// nested values. The key of a record in an external system is different: it contains the value as the format writes it.
//
// # Conversion
//
// A conversion is exact or reports a failure, unless its name says how it loses information:
//
//   - Round goes to the nearest decimal, with ties away from zero. A conversion to FLOAT or DOUBLE goes to the
//     nearest number, with ties to even. As in Flink, a decimal becomes a DOUBLE before it becomes a FLOAT.
//   - Floor goes toward negative infinity. Times lose digits in this way, so a time never moves to the next day.
//   - Wrap keeps the low bits of an integer, and Saturate stops at the ends of the range, as Java's casts do.
//
// The syntax of a time or a floating-point number in text belongs to the format or the SQL dialect that defines it.
package sqlvalue
