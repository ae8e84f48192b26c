package lastrelease

import (
	"testing"
	"testing/fstest"
)

func TestChangesSince(t *testing.T) {
	const introduction, older = "# Changelog\n\nIntroduction.\n", "\n## 0.1.0 (schema 1, commit abc)\n\nOlder.\n"
	const released = introduction + "\n## 0.2.0 (schema 2)\n\nOld.\n" + older
	for current, want := range map[string]string{
		released: "",
		introduction + "\n## Unreleased (schema 3)\n\nNew.\n\n## 0.2.0 (schema 2, commit def)\n\nOld.\n" + older: "Unreleased (schema 3)\n\nNew.\n",
	} {
		if got, err := changesSince(released, current); got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	if got, err := changesSince(released, introduction+older); err == nil {
		t.Errorf("got %q from a changelog without the release's heading", got)
	}
}

func TestLinkedSteps(t *testing.T) {
	files := fstest.MapFS{"docs/upgrade/46.md": {Data: []byte("Old.")}, "docs/upgrade/47.md": {Data: []byte("New.")}}
	for changes, want := range map[string]string{"No steps.": "", "Read [this](docs/upgrade/47.md#removed-names).": "New."} {
		if got, err := linkedSteps(files, changes); got != want || err != nil {
			t.Errorf("%q: got %q and %v, want %q", changes, got, err, want)
		}
	}
	if got, err := linkedSteps(files, "Read [this](docs/upgrade/45.md)."); err == nil {
		t.Errorf("got %q from a page that does not exist", got)
	}
}
