package main

import (
	"slices"
	"strings"
	"testing"
)

func TestThePartKeptGivesEachRowItsConnectionsAndTheSameTime(t *testing.T) {
	o := parsed(t, "-parts=kept").kept
	if len(o.services) != 9 {
		t.Fatalf("the wrong Services run: %+v", o.services)
	}
	for _, s := range o.services {
		expected := []int{144, 18, 18}
		if strings.HasSuffix(s.name, "-short") {
			expected = []int{0, 0, 0}
		}
		if hasLimit := s.maxAge > 0; hasLimit != strings.HasSuffix(s.name, "-aged") {
			t.Errorf("%s limits the age of connections to %s", s.name, s.maxAge)
		}
		if channels := []int{s.channelsIn(0), s.channelsIn(1), s.channelsIn(2)}; !slices.Equal(channels, expected) {
			t.Errorf("the zones of %s have %v connections", s.name, channels)
		}
		if seconds := len(o.counted(s, make([]moment, o.periods()))) * periodSeconds; seconds != 8*60 {
			t.Errorf("the row of %s lasts %d s", s.name, seconds)
		}
	}
}
