package server

import "testing"

func TestAnAdvertisedIPv6AddressGetsBrackets(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		"fd00::1:7070":   "http://[fd00::1]:7070",
		"[fd00::1]:7070": "http://[fd00::1]:7070",
		"10.0.0.1:7070":  "http://10.0.0.1:7070",
		"weir-0:7070":    "http://weir-0:7070",
	} {
		if got := (&node{options: Options{Advertise: given}}).advertised(); got != want {
			t.Errorf("%s is advertised as %s, expected %s", given, got, want)
		}
	}
}
