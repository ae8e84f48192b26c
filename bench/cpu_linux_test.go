package main

import "testing"

func TestModelName(t *testing.T) {
	for cpuinfo, want := range map[string]string{
		"processor\t: 0\nmodel\t\t: 85\nmodel name\t: Z80 @ 4MHz\n\nprocessor\t: 1\nmodel name\t: Z80 @ 4MHz\n": "Z80 @ 4MHz",
		"processor\t: 0\nCPU part\t: 0xd0c\n": "",
	} {
		if got := modelName(cpuinfo); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
