package main

import (
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
)

// progressAfter delays the progress bar, so that quick commands show none.
const progressAfter = 500 * time.Millisecond

// progress is a progress bar for long operations. It shows nothing without a terminal or before progressAfter, and neither does the zero
// value. It is not safe for concurrent use.
type progress struct {
	w     io.Writer // nil without a terminal
	total int64
	begun time.Time
	bar   *progressbar.ProgressBar
}

// newProgress starts timing an operation. total is 0 if its size is unknown.
func (a *app) newProgress(total int64) *progress {
	p := &progress{total: total, begun: time.Now()}
	if isTerminal(a.errOut) && (!a.json || !isTerminal(a.out)) { // JSON lines on the same terminal would garble the bar
		p.w = a.errOut
	}
	return p
}

// show updates the bar's text and position.
func (p *progress) show(text string, done int64) {
	if p.w == nil || time.Since(p.begun) < progressAfter {
		return
	}
	if p.bar == nil {
		total := p.total
		if total == 0 {
			total = -1
		}
		const width = 20
		p.bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(p.w), progressbar.OptionSetWidth(width),
			progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionSetSpinnerChangeInterval(0),
			progressbar.OptionShowDescriptionAtLineEnd(), progressbar.OptionUseANSICodes(true), progressbar.OptionClearOnFinish())
	}
	if p.total > 0 {
		p.bar.ChangeMax64(p.total)
	}
	p.bar.Describe(text)
	_ = p.bar.Set64(done) // ignore write errors: the bar is only informational
}

// end erases the bar, so that the output starts on a clean line.
func (p *progress) end() {
	if p.bar == nil {
		return
	}
	_ = p.bar.Finish()
	p.bar = nil
}
