package jetstream

import "testing"

func TestTheBacklogIsCountedInRecords(t *testing.T) {
	var d density
	if n := d.of(7); n != 7 {
		t.Errorf("before anything was read: %d", n)
	}
	d.took(300, 0) // from a partly read frame
	if n := d.of(10); n != 3000 {
		t.Errorf("within the first frame: %d", n)
	}
	d.took(200, 1)
	d.took(100, 1)
	if n := d.of(10); n != 3000 {
		t.Errorf("600 records in 2 messages make %d of 10", n)
	}
	for range 20 * densityOver { // from here on, each message has one record
		d.took(1, 1)
	}
	if n := d.of(1000); n < 1000 || n > 1001 {
		t.Errorf("single records make %d of 1000", n)
	}
	d.took(0, 5) // rejected
	if n := d.of(0); n != 0 {
		t.Errorf("%d of nothing", n)
	}
}
