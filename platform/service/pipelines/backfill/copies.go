package backfill

// IsCopy reports whether an operator belongs to a previous query, which a backfill runs only to compute a difference.
func IsCopy(operator string) bool {
	_, isCopy := originalOf(operator)
	return isCopy
}
