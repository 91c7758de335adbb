package pipelinespec

// Index is an index of one of the pipeline's materialized views.
type Index struct {
	Name    Text          `json:"Name"`
	View    string        `json:"View"`
	Columns []IndexColumn `json:"Columns"`
}

// IndexColumn is a column of an index.
type IndexColumn struct {
	Name       Text `json:"Name"`
	Descending bool `json:"Descending,omitempty"`
	// Collation is as in view.IndexColumn.
	Collation string `json:"Collation,omitempty"`
}
