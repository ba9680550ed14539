package brigade

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"
)

// Pause makes the limit, or its key, admit nothing for so long, for all clients. The limit needs max_pause, and the key is empty if
// the limit has none. It returns for how long the pause now lasts, or 0 if no node confirmed it.
func (c *Client) Pause(ctx context.Context, limit string, lasts time.Duration, key string) (time.Duration, error) {
	ms := lasts.Milliseconds()
	if lasts%time.Millisecond > 0 {
		ms++
	}
	words := append([]string{"BRIGADE.PAUSE", limit, strconv.FormatInt(ms, 10)}, Request{Key: key}.options()...)
	_, answer, err := c.ask(ctx, c.inOrder(nil, true), &command{words: words, timeout: longer(settling, c.Timeout())})
	var wrong *RequestError
	if errors.As(err, &wrong) && strings.HasPrefix(wrong.Message, "unknown command") {
		return 0, &RequestError{"ERR", "this node is too old for a pause: upgrade the cluster"}
	}
	if answer == nil {
		return 0, err
	}
	return time.Duration(answer[0].(int)) * time.Millisecond, nil
}
