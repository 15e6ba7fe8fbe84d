package main

import (
	"slices"
	"testing"
)

func TestThePartKeptGivesEachRowTheSameConnectionsAndTime(t *testing.T) {
	o := parsed(t, "-parts=kept").kept
	if len(o.services) != 6 {
		t.Fatalf("the wrong Services run: %+v", o.services)
	}
	for _, s := range o.services {
		if channels := []int{s.channelsIn(0), s.channelsIn(1), s.channelsIn(2)}; !slices.Equal(channels, []int{144, 18, 18}) {
			t.Errorf("the zones of %s have %v connections", s.name, channels)
		}
		if seconds := len(o.counted(s, make([]moment, o.periods()))) * periodSeconds; seconds != 8*60 {
			t.Errorf("the row of %s lasts %d s", s.name, seconds)
		}
	}
}
