package weir_test

import (
	"fmt"
	"testing"
)

// t replaces the *testing.T that a test passes to weirtest, because examples have none.
var t testing.TB = &example{}

type example struct{ testing.TB }

func (*example) Helper()                   {}
func (*example) Cleanup(func())            {}
func (*example) Fatal(args ...any)         { panic(fmt.Sprint(args...)) }
func (*example) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
func (*example) Errorf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
