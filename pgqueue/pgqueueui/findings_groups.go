package pgqueueui

import (
	"slices"
	"strings"
)

// unfoldedFindings is how many findings of a group are visible until the user unfolds the rest.
const unfoldedFindings = 3

// findingGroup has the findings of one check, most severe first. It is never empty.
type findingGroup []finding

// Groups returns d.Findings by check. Each group has the position of its most severe finding.
func (d overviewData) Groups() (groups []findingGroup) {
	for _, f := range d.Findings {
		if i := slices.IndexFunc(groups, func(g findingGroup) bool { return g[0].CheckName == f.CheckName }); i >= 0 {
			groups[i] = append(groups[i], f)
		} else {
			groups = append(groups, findingGroup{f})
		}
	}
	return groups
}

// Title returns the check's name as a heading.
func (g findingGroup) Title() string {
	name := strings.ReplaceAll(g[0].CheckName, "_", " ")
	return strings.ToUpper(name[:1]) + name[1:]
}

// Unfolded and Folded divide the group's findings.
func (g findingGroup) Unfolded() []finding { return g[:min(len(g), unfoldedFindings)] }
func (g findingGroup) Folded() []finding   { return g[len(g.Unfolded()):] }
