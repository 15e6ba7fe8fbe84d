package main

import "testing"

func TestThePartSurgeDoublesTheTrafficAtOnce(t *testing.T) {
	all := parsed(t, "-parts=surge")
	o := all.surge
	if len(o.services) != 2 || len(all.harm.services)+len(all.services) > 0 {
		t.Fatalf("the wrong Services run: %+v", all)
	}
	for _, s := range o.services {
		rates := o.rates(s, 0)[o.period(doubling)-1:]
		expect(t, "the growth of the traffic", new(rates[1]/rates[0]), 2)
	}
}
