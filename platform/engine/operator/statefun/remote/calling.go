package remote

// Calling is how many requests are under way. While messages wait that can go, there is one.
func (o *Operator) Calling() (n int) {
	for _, p := range o.places {
		n += p.calls.Flying()
	}
	return n
}
