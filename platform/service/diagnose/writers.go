package diagnose

// Writer is a pipeline that holds back the watermark of a source, because it writes to the source's topic.
type Writer struct {
	Pipeline string // empty if there is none
	// Unread names the pipeline with unread input, which is the writer or one upstream of it, and State is its state.
	Unread string
	State  State
}

// heldByWriter reports the first source whose watermark waits for a writer.
func (f *Facts) heldByWriter() (c Cause, found bool) {
	f.each(func(p place, o *Operator) {
		w := o.Writer
		if found || w.Pipeline == "" {
			return
		}
		c, found = Cause{Kind: EventTime, Operator: o.ID, Task: p.task}, true
		c.Text = sentence("The watermark of source %s waits for pipeline %s, which writes to %s", o.ID, w.Pipeline, o.Topic)
		if w.Unread == "" {
			c.Text += " The watermark of that pipeline is behind the rows in the topic."
			c.Do = "run weir why " + w.Pipeline
		} else {
			c.Text += " " + sentence("Pipeline %s is %s and has unread input", w.Unread, w.State)
			c.Do = "run weir why " + w.Unread + ", delete that pipeline if it is obsolete"
		}
		c.Do += ", or set an idle timeout: " + timeoutOptions
	})
	return c, found
}
