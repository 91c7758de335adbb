// Package parquet reads and writes Apache Parquet files, and reads only the requested columns. It
// supports every encoding of lists, maps and decimals, INT96 timestamps, and legacy converted
// types.
package parquet
