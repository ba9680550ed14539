package brigade

import (
	"context"
	"strconv"
	"time"
)

// Pause makes the limit, or its key, admit nothing for so long, for all clients. The limit needs max_pause, and the key is empty if
// the limit has none. It returns for how long the pause now lasts, or 0 if no node confirmed it.
func (c *Client) Pause(ctx context.Context, limit string, lasts time.Duration, key string) (time.Duration, error) {
	lasts = max(lasts, time.Millisecond) // Retry-After may be 0, or a date that has passed
	ms := lasts.Milliseconds()
	if lasts%time.Millisecond > 0 {
		ms++
	}
	paused, err := c.control(ctx, key, "BRIGADE.PAUSE", limit, strconv.FormatInt(ms, 10))
	return time.Duration(paused) * time.Millisecond, err
}

// Reset fills the key's bucket, and lifts its ban or pause. The limit needs client_reset. It returns false if an operator has blocked
// the key, or no node confirmed it.
func (c *Client) Reset(ctx context.Context, limit, key string) (bool, error) {
	c.local.reset(limit, keyWord(key))
	done, err := c.control(ctx, key, "BRIGADE.RESET", limit)
	return done == 1, err
}

// control returns the number that a node answers, or 0 if none does.
func (c *Client) control(ctx context.Context, key string, words ...string) (int, error) {
	words = append(words, Request{Key: key}.options()...)
	_, answer, err := c.ask(ctx, awake(c.inOrder(nil, true), c.Timeout()), &command{words: words, timeout: max(settling, c.Timeout())})
	if answer == nil {
		return 0, err
	}
	return answer[0].(int), nil
}
