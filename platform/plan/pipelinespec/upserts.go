package pipelinespec

// UpsertsOutput is the output of a source with a primary key whose SQL queries store the table's rows themselves (ADR 155).
const UpsertsOutput = "upserts"
