package brigade

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"sort"
	"strconv"
	"strings"
	"time"
)

// Which node is asked next, and what its answer means.

const oldNode = time.Minute // a node that rejected the option SLOT, or BRIGADE.ACQUIREALL, is asked without it for so long

// command is a request, for however many nodes are asked.
type command struct {
	words         []string
	timeout, wait time.Duration // wait is added, for tokens that are still to come
	limit, key    string        // of a decision
	once          bool          // each copy that arrives has its effect
	cost          string        // of an acquire
	holds         bool          // its answer is likely to call for a settlement
	named         bool          // it may take a slot, which gets a name in case the answer is lost
	parts         []Part        // of BRIGADE.ACQUIREALL
}

// ask returns the first node that answers, and its answer. Each but the last may take half of the time that is left, beside
// what the request may wait for tokens. A command that must arrive only once keeps to the node that it was sent to.
func (c *Client) ask(ctx context.Context, nodes []*node, asked *command) (*node, []any, error) {
	ends := time.Now().Add(asked.wait + asked.timeout)
	for i := 0; i < len(nodes) && time.Now().Before(ends) && ctx.Err() == nil; i++ {
		node, name := nodes[i], ""
		if asked.named && !node.isOld() {
			name = newName()
		}
		told := c.try(ctx, node, asked, name, &ends, i+1 < len(nodes))
		mayBeCharged := false
		switch answer := told.(type) {
		case []any:
			node.setFailed(time.Time{})
			return node, answer, nil
		case int: // of BRIGADE.REPORT or BRIGADE.RENEW
			node.setFailed(time.Time{})
			return node, []any{answer}, nil
		case failure:
			switch code := answer.code(); {
			case code == "UNAVAILABLE":
				node.setFailed(time.Now().Add(leftAlone))
				if answer.moves() && isOnlyAddress(node, nodes) {
					nodes = append(nodes[:i+1:i+1], nodes[i:]...) // asks it again
				}
			case name != "" && strings.HasPrefix(string(answer), "ERR unknown option 'SLOT'"):
				node.setOld(time.Now().Add(oldNode))
				i--
				continue
			case code == "UNCERTAIN":
				mayBeCharged = true
			case code != "TRYAGAIN":
				return nil, nil, newRequestError(answer)
			}
		default:
			if ctx.Err() != nil { // not the node's fault
				return nil, nil, ctx.Err()
			}
			if !node.isFallback || i == 0 { // the nodes before it may have left too little time for a far one
				node.setFailed(time.Now().Add(leftAlone))
			}
			silent, is := told.(silence)
			mayBeCharged = !is || silent.sent
		}
		c.failovers.Add(1)
		if asked.once && mayBeCharged {
			mayGoOn := told == silence{sent: true, closed: true} && i+1 < len(nodes) && len(asked.parts) <= 1
			if !mayGoOn || !c.shareHasCrashed(ctx, asked.limit, node, nodes[i+1], time.Until(ends)/3) {
				break
			}
		}
	}
	return nil, nil, ctx.Err()
}

// isOnlyAddress is whether n is the only preferred node, or the only fallback node, and is listed once.
func isOnlyAddress(n *node, nodes []*node) bool {
	alike := 0
	for _, one := range nodes {
		if one.isFallback == n.isFallback {
			alike++
		}
	}
	return alike == 1
}

// try asks one node. The route of the limit is fetched on the way when it is due.
func (c *Client) try(ctx context.Context, n *node, asked *command, name string, ends *time.Time, hasNext bool) any {
	left := time.Until(*ends)
	waiting := left - asked.timeout
	if waiting < 0 {
		waiting = 0
	}
	patience := left - waiting
	if hasNext {
		patience /= 2
	}
	words := asked.words[:len(asked.words):len(asked.words)]
	if asked.wait > 0 {
		words = append(words, "WAIT", strconv.FormatInt(waiting.Milliseconds(), 10))
	}
	if name != "" {
		words = append(words, "SLOT", name)
	}
	var late *lateAnswer
	if asked.once && asked.cost != "" {
		late = &lateAnswer{asked.holds, func(answer any) { c.giveBack(n, asked, name, answer) }}
	}
	var answer any = unsent{}
	for tries := 0; tries < 2 && answer == (unsent{}); tries++ { // its connection was closed meanwhile
		connection := n.connection(c.options, patience, asked.wait > 0)
		if asked.once && connection.isDoubtful(hasNext || !n.failed().IsZero()) {
			begun := time.Now()
			switch pong := connection.ping(ctx, patience).(type) {
			case unsent:
				continue
			case silence:
				return silence{closed: pong.closed}
			case failure:
				return pong
			}
			if busy := time.Since(begun) - patience; busy > 0 { // see await
				*ends = ends.Add(busy)
			}
			if _, isFree := connection.load(); !isFree || asked.wait > 0 {
				connection = n.connection(c.options, patience, asked.wait > 0)
			}
		}
		c.fetchRoute(connection, n, asked.limit, patience)
		answering := waiting + patience
		if asked.once {
			answering = time.Until(*ends)
		}
		sent := connection.send(words, late)
		if asked.wait > 0 {
			connection.stayAlone()
		}
		answer = connection.await(ctx, sent, answering)
	}
	if answer == (unsent{}) {
		return silence{}
	}
	return answer
}

// shareHasCrashed is whether the node refuses connections, and the limit is still spread: then the node has forwarded nothing.
func (c *Client) shareHasCrashed(ctx context.Context, limit string, n, other *node, patience time.Duration) bool {
	if patience <= 0 || c.limits.of(limit).source != "local" {
		return false
	}
	probe := open(n.address, c.options, patience)
	defer probe.close(false)
	if probe.ping(ctx, patience); !probe.wasClosedByNode() {
		return false
	}
	connection := other.connection(c.options, patience, false)
	peeked, _ := connection.await(ctx, connection.send([]string{"BRIGADE.PEEK", limit, "COST", "0"}, nil), patience).([]any)
	return len(peeked) > 3 && peeked[3] == "local"
}

// giveBack gets an answer to an acquire that nobody waits for, so nobody else would settle what it holds. It does not block.
func (c *Client) giveBack(from *node, asked *command, name string, answer any) {
	each, parts := []any{answer}, []Part{{Limit: asked.limit, Key: asked.key}}
	if asked.parts != nil {
		each, parts = nil, asked.parts
		if items, _ := answer.([]any); len(items) > 4 {
			each, _ = items[4].([]any)
		}
	}
	for _, one := range each {
		if items, _ := one.([]any); len(items) > 4 && items[4] != nil {
			c.settleLater([]string{items[4].(string), "0", "OUTCOME", string(Ignore)}, func(n *node) bool { return n == from })
		}
	}
	if _, lost := answer.(silence); lost && name != "" {
		for _, part := range parts {
			c.settleLater([]string{"SLOT", name, part.Limit, keyWord(part.Key)}, func(n *node) bool { return n != from && !n.isOld() })
		}
	}
}

func (c *Client) settleLater(words []string, comesFirst func(*node) bool) {
	c.ending.start(func() {
		nodes := append([]*node(nil), c.nodes...)
		sort.SliceStable(nodes, func(i, j int) bool { return !nodes[i].isOld() && nodes[j].isOld() })
		sort.SliceStable(nodes, func(i, j int) bool { return comesFirst(nodes[i]) && !comesFirst(nodes[j]) })
		asked := &command{words: append([]string{"BRIGADE.SETTLE"}, words...), timeout: settling}
		_, _, _ = c.ask(context.Background(), nodes, asked) // an error: it holds nothing
	})
}

func newName() string {
	var bytes [12]byte
	_, _ = rand.Read(bytes[:])
	return hex.EncodeToString(bytes[:])
}
