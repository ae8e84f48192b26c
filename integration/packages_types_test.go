package integration_test

import (
	"regexp"
	"strings"
	"testing"
)

// checkDjangoTypes runs mypy on the tasks of the Django page and of the package's tests, against the installed package.
func checkDjangoTypes(t *testing.T) {
	s := newDjangoShell(t, pythonWithLibraries(t), t.TempDir())
	installPythonPackage(t, commitCheckout(t), s.dir)
	var tasks strings.Builder
	for _, block := range regexp.MustCompile("(?s)```python\n# mysite/tasks.py\n(.*?)```").FindAllStringSubmatch(readText(t, "..", djangoPage), -1) {
		tasks.WriteString(block[1])
	}
	writeText(t, s.dir, "page.py", tasks.String())
	writeText(t, s.dir, "shop.py", strings.Replace(readText(t, "../clients/python/django_tests/shop/tasks.py"), "from .models", "from models", 1))
	const mypy = "python -m mypy --check-untyped-defs --warn-unreachable --ignore-missing-imports page.py shop.py"
	s.want(t, `mv pgqueue* "$SITE"; `+mypy, "Success")
	s.want(t, `sed -i.old 's/\.steps\./.stpes./' page.py; ! `+mypy, `has no attribute "stpes"`)
}
