package pipelines

// HasSecret reports whether a namespace has a secret with the given name.
func (s *Service) HasSecret(namespace, name string) bool {
	_, ok := s.Catalog().Secret(namespace, name)
	return ok
}
