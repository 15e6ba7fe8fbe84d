package main

import "testing"

func TestThePartCalmRunsAloneAndNeedsHelpToItsEnd(t *testing.T) {
	all := parsed(t, "-parts=calm")
	o := all.calm
	if len(o.services) != 2 || len(all.harm.services)+len(all.loss.services)+len(all.services) > 0 {
		t.Fatalf("the wrong Services run: %+v", all)
	}
	for _, s := range o.services {
		capacity := float64(s.request()) / 1000 / requestCost.Seconds()
		rates := o.rates(s, 0)[o.period(s.from):]
		if seconds := len(rates) * periodSeconds; seconds != 25*60 {
			t.Errorf("the row of %s lasts %d s", s.name, seconds)
		}
		for _, rate := range rates {
			expect(t, "the load of a pod that serves its zone alone", new(rate/capacity), 1.28)
		}
	}
}
