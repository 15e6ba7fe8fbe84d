package main

import (
	"io"
	"path/filepath"
	"testing"
)

func TestFilesAreManyUnlessOneListIsAskedFor(t *testing.T) {
	written := func(flags ...string) []string {
		dir := filepath.Join(t.TempDir(), "cluster")
		args := append([]string{"--dir", dir, "--nodes", "3", "--services", "2"}, flags...)
		if err := runFiles(t.Context(), args, io.Discard); err != nil {
			t.Fatal(err)
		}
		names, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil {
			t.Fatal(err)
		}
		return names
	}
	if names := written(); len(names) < 2 {
		t.Errorf("without --single, there are only %v", names)
	}
	if names := written("--single", "yaml"); len(names) != 1 || filepath.Base(names[0]) != "cluster.yaml" {
		t.Errorf("with --single, there are %v", names)
	}
}
