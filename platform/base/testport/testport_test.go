package testport

import (
	"net"
	"runtime"
	"testing"
)

func TestAReservedPortIsFreeButCannotBeReservedAgain(t *testing.T) {
	reserved := Address(t)
	runtime.GC()
	if reserve(reserved) == nil {
		t.Errorf("%s was reserved twice", reserved)
	}
	l, err := net.Listen("tcp", reserved)
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		t.Error(err)
	}
}
