package brigade

import (
	"context"
	"math"
	"time"
)

const (
	gathering = 10 * time.Millisecond  // before each pass over the lines
	resting   = 100 * time.Millisecond // after no node has answered
)

// screen asks the nodes about the buckets for which calls are held, one at a time (protocol 16.4).
func (c *Client) screen() {
	for found := c.lines.toScreen(); found != nil; found = c.lines.toScreen() {
		time.Sleep(gathering)
		for _, one := range found {
			if w := c.lines.firstUnscreened(one); w != nil {
				c.screenLineOf(w)
			}
		}
	}
}

// screenLineOf goes by the first part that lacks tokens.
func (c *Client) screenLineOf(w *waiter) {
	for i, part := range w.parts {
		asked := time.Now()
		_, answer, err := c.round(context.Background(), part.peek("QUEUE", c.Timeout()))
		switch {
		case err != nil: // an old node's, or one that the calls will meet themselves
			c.lines.screen(w.line, outlook{maxWait: math.MaxInt64})
		case answer == nil:
			time.Sleep(resting)
		case answer[0] == 1:
			continue
		default:
			number := func(at int) time.Duration { return time.Duration(answer[at].(int)) }
			maxWaiting := answer[4].(int)
			if w.isShared(i) {
				maxWaiting = 0 // a tenant's backlog takes no places of a shared limit
			}
			c.lines.screen(w.line, outlook{part: i, cost: w.cost(i), due: asked.Add(number(1) * time.Millisecond), pace: number(2),
				maxWait: number(3) * time.Millisecond, maxWaiting: maxWaiting})
		}
		return
	}
}
