package main

import (
	"io"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

const (
	// progressAfter delays the progress bar, so that quick commands show none.
	progressAfter    = 500 * time.Millisecond
	progressInterval = 100 * time.Millisecond
)

// progress is a progress bar for long operations. A timer redraws it, so it stays current even while the operation is blocked. It shows
// nothing if stderr is not a terminal. The zero value is usable, and also shows nothing.
type progress struct {
	w io.Writer // nil without a terminal

	mu          sync.Mutex
	text        string
	done, total int64
	timer       *time.Timer // triggers the next draw; nil if no bar is to be shown, or once end has been called
	bar         *progressbar.ProgressBar
}

// newProgress returns a progress bar that appears after progressAfter. total is the size of the operation, or 0 if unknown. Call end before
// printing anything else.
func (a *app) newProgress(total int64) *progress {
	p := &progress{total: total}
	if isTerminal(a.errOut) && (!a.json || !isTerminal(a.out)) { // JSON lines on the same terminal would garble the bar
		p.mu.Lock()
		defer p.mu.Unlock()
		p.w, p.timer = a.errOut, time.AfterFunc(progressAfter, p.draw)
	}
	return p
}

// show sets the bar's text and position.
func (p *progress) show(text string, done int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text, p.done = text, done
}

// describe sets only the bar's text.
func (p *progress) describe(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = text
}

// setTotal changes the operation's size.
func (p *progress) setTotal(total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total = total
}

func (p *progress) draw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil {
		return
	}
	p.timer.Reset(progressInterval)
	if p.text == "" {
		return
	}
	if p.bar == nil {
		total := p.total
		if total == 0 {
			total = -1
		}
		const width = 20
		p.bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(p.w), progressbar.OptionSetWidth(width),
			progressbar.OptionSetSpinnerChangeInterval(0), progressbar.OptionShowDescriptionAtLineEnd(), progressbar.OptionUseANSICodes(true),
			progressbar.OptionClearOnFinish())
	}
	if p.total > 0 {
		p.bar.ChangeMax64(p.total)
	}
	p.bar.Describe(p.text)
	_ = p.bar.Set64(p.done) // ignore write errors: the bar is only informational
}

// end erases the bar, so that the output starts on a clean line.
func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.bar != nil {
		_ = p.bar.Finish()
	}
	p.timer, p.bar = nil, nil
}
