package cli

import "testing"

func TestACanaryShareIsAPercentage(t *testing.T) {
	for text, want := range map[string]string{"5%": "5%", "0.01%": "0.01%", "99.99%": "99.99%", "12.345%": "12.35%", " 50 %": "50%"} {
		var s share
		if err := s.Set(text); err != nil || s.String() != want {
			t.Errorf("%q is %s, %v", text, s.String(), err)
		}
	}
	for _, text := range []string{"", "5", "0.05", "%", "0%", "100%", "-5%", "0.001%", "NaN%", "Inf%", "five%"} {
		var s share
		if err := s.Set(text); err == nil {
			t.Errorf("%q is taken as %s", text, s.String())
		}
	}
}
