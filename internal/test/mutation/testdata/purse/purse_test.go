package purse

import "testing"

func TestPay(t *testing.T) {
	if pay(5, 0) != 5 || pay(5, 6) != 5 || pay(5, 2) != 3 {
		t.Fail()
	}
}

func TestChange(t *testing.T) {
	if change(7, 3) != 1 {
		t.Fail()
	}
}
