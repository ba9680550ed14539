package brigade

import (
	"context"
	"time"
)

// Which node is asked next, and what its answer means.

// command is a request, for however many nodes are asked.
type command struct {
	words         []string
	timeout, wait time.Duration // wait is added, for tokens that are still to come
	limit, key    string        // of a decision
	once          bool          // each copy that arrives has its effect
	parts         []taking      // of an acquire
	undecided     Undecided     // of an acquire that has its own
	arrival       *Arrival      // of a middleware's acquire, or nil
	holds         bool          // its answer is likely to call for a settlement
	attempts      []*attempt    // that may have arrived, but were not decided
	answered      *attempt      // that a node has decided
	waiter        *waiter       // of a call that waits
	needsTraits   bool          // of its limits, because the client tracks its call
	isRejected    bool          // a middleware has logged its error, and serves it if it is admitted
	mayBeRepeat   bool          // an earlier copy may have had its effect
	isReport      bool          // a node that takes it may still be too slow to decide
	wasClosed     bool          // Close has ended its wait
	lacksRoom     bool          // it waits, and its last round met a shortage
}

func (c *command) isClosing() bool {
	return c.waiter != nil && !c.waiter.goesOn()
}

// ask returns the first node that answers, and its answer. Each but the last may take half of the time that is left, beside
// what the request may wait for tokens. A command that must arrive only once keeps to the node that it was sent to, unless it waits.
func (c *Client) ask(ctx context.Context, nodes []*node, asked *command) (*node, []any, error) {
	ends, rejected := time.Now().Add(asked.wait+asked.timeout), rejections{}
	asked.lacksRoom = false
	hasRate := asked.waiter != nil && asked.waiter.hasRate
	for i := 0; i < len(nodes) && time.Now().Before(ends) && ctx.Err() == nil; i++ {
		node := nodes[i]
		if hasRate && node.outage.skips(node) {
			continue
		}
		tried, replies := c.attemptAt(node, asked), node.outage.replies.Load()
		told := c.try(ctx, node, asked, tried, &ends, i+1 < len(nodes))
		if silent, _ := told.(silence); silent.isShort && asked.waiter == nil { // now it shares a connection, if one is open
			told = c.try(ctx, node, asked, tried, &ends, i+1 < len(nodes))
		}
		silent, _ := told.(silence)
		if silent.isShort {
			asked.lacksRoom = asked.waiter != nil
			c.shortage.say(false, "this program cannot open a socket, so calls may be undecided, or refused if they wait: raise its limit of open files")
			continue
		}
		if asked.waiter != nil {
			tried.sent = tried.sent.Add(max(0, time.Since(tried.sent)-deciding))
		}
		wrong, _ := told.(failure)
		mayBeCharged := silent.sent || wrong.code() == "UNCERTAIN"
		asked.mayBeRepeat = asked.mayBeRepeat || mayBeCharged || wrong.code() == "TRYAGAIN"
		if tried != nil && mayBeCharged {
			if asked.attempts = append(asked.attempts, tried); !silent.sent {
				tried.answer = told
			}
		}
		if rejected.note(node, told) {
			if wrong.code() == "WRONGPASS" && len(nodes) == 1 { // a new connection to the only address may reach another node
				nodes = append(nodes[:1:1], node)
			}
			continue
		}
		switch answer := told.(type) {
		case []any:
			c.failovers.Add(rejected.overrule())
			if !asked.isReport {
				node.setFailed(time.Time{})
			}
			asked.answered = tried
			return node, answer, nil
		case int: // of BRIGADE.REPORT, BRIGADE.RENEW, BRIGADE.PAUSE or BRIGADE.RESET
			c.failovers.Add(rejected.overrule())
			if !asked.isReport {
				node.setFailed(time.Time{})
			}
			return node, []any{answer}, nil
		case failure:
			switch code := answer.code(); {
			case code == "UNAVAILABLE":
				moves := answer.moves() && !(node.isOwn.Load() && answer.lacksRights()) // it can still shed load
				node.noteFailure(moves)
				if moves && isOnlyAddress(node, nodes) {
					nodes = append(nodes[:i+1:i+1], nodes[i:]...) // asks it again
				}
			case code != "UNCERTAIN" && code != "TRYAGAIN":
				return nil, nil, newRequestError(answer)
			}
		default:
			if ctx.Err() != nil { // not the node's fault
				return nil, nil, ctx.Err()
			}
			if asked.isClosing() { // nor is this
				return nil, nil, nil
			}
			if !silent.closed {
				for j := 0; hasRate && j < len(c.nodes); j++ { // all may be frozen
					c.nodes[j].outage.doubt(c.nodes[j])
				}
				node.outage.noteTimeout(replies)
			}
			isFar := node.isFallback && i > 0                                 // the nodes before it may have left too little time
			hasWaited := asked.waiter != nil && silent.sent && !silent.closed // its channel judges the node
			if !isFar && !hasWaited {
				node.noteFailure(silent.closed)
			}
			if silent.wasIdle && isOnlyAddress(node, nodes) {
				nodes = append(nodes[:i+1:i+1], nodes[i:]...)
			}
			_, isSilence := told.(silence)
			mayBeCharged = mayBeCharged || !isSilence
		}
		node.noteTrouble(told)
		c.failovers.Add(1)
		if asked.waiter != nil {
			if !time.Now().Before(ends) || asked.isClosing() {
				break
			}
			for _, a := range asked.attempts {
				c.courier.change(func(b *backlog, now time.Time) { b.replace(a, now) })
				asked.waiter.replacedAt = time.Now()
			}
			asked.attempts = nil
		} else if asked.once && mayBeCharged {
			mayGoOn := silent.sent && silent.closed && i+1 < len(nodes) && len(asked.parts) <= 1
			if !mayGoOn || !c.shareHasCrashed(ctx, asked.limit, node, nodes[i+1], time.Until(ends)/3) {
				break
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	return nil, nil, rejected.mistake(len(c.nodes))
}

// attemptAt returns nil unless it is an acquire. It names a slot, because any limit may have got slots since the last call.
func (c *Client) attemptAt(n *node, asked *command) *attempt {
	if asked.parts == nil {
		return nil
	}
	tried := &attempt{parts: asked.parts, name: newName(), sent: time.Now(), namesSlot: asked.once && !asked.isCharge(), arrival: asked.arrival}
	tried.isServed.Store(c.serves(asked))
	if tried.arrival != nil && !n.isFallback && len(c.nodes) > 1 && c.nodes[1].isFallback {
		n.isOwn.Store(true)
	}
	return tried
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
func (c *Client) try(ctx context.Context, n *node, asked *command, tried *attempt, ends *time.Time, hasNext bool) any {
	left := time.Until(*ends)
	waiting := max(left-asked.timeout, 0)
	patience := left - waiting
	if hasNext {
		patience /= 2
	}
	words := asked.words[:len(asked.words):len(asked.words)]
	var late *lateAnswer
	if tried != nil {
		words = tried.withOptions(words)
		late = &lateAnswer{holds: asked.holds, serves: c.serves(asked), isServed: &tried.isServed}
		// The program may give a slot or a reservation to Begin.
		if c.local.needsTerms(asked.parts) || (asked.needsTraits || asked.holds) && c.limits.lacksTraits(asked.parts) {
			words = append(words, "TERMS")
		}
		late.hear = func(answer any) {
			c.reportUnheard(n, tried, answer)
			c.courier.change(func(b *backlog, now time.Time) { b.hear(tried, answer, now) })
		}
	}
	if asked.waiter != nil {
		patience = max(patience, min(waiting/4, watching))
		c.fetchRoute(func() *connection { return n.connection(patience) }, n, asked.limit, patience)
		return asked.waiter.exchange(ctx, n, words, late, patience)
	}
	var answer any = unsent{}
	for tries := 0; tries < 2 && answer == (unsent{}); tries++ { // its connection was closed meanwhile
		chosen := n.connection(patience)
		isNew, isIdle := chosen.age()
		// After a rejected token, the node would decide the request as an anonymous one.
		if isIdle || isNew && (asked.once || tried != nil) && (hasNext || !n.failed().IsZero() || n.token != "") {
			begun, pinging := time.Now(), patience
			if isIdle {
				pinging = left / 2
			}
			switch pong := chosen.ping(ctx, pinging).(type) {
			case unsent:
				continue
			case silence:
				if pong.sent, pong.wasIdle = false, isIdle && ctx.Err() == nil; pong.wasIdle {
					for _, one := range c.nodes { // a gateway that has forgotten one idle connection has forgotten the others
						one.closeIdle()
					}
				}
				return pong
			case failure:
				return pong
			}
			if busy := time.Since(begun) - pinging; busy > 0 { // see await
				*ends = ends.Add(busy)
			}
			if _, isFree := chosen.load(); !isFree {
				chosen = n.connection(patience)
			}
		}
		c.fetchRoute(func() *connection { return chosen }, n, asked.limit, patience)
		answering := patience
		if asked.once {
			answering = time.Until(*ends)
		}
		answer = chosen.await(ctx, chosen.send(words, late), answering)
	}
	if answer == (unsent{}) {
		return silence{}
	}
	return answer
}

func (a *attempt) withOptions(words []string) []string {
	if a.namesSlot {
		words = append(words, "SLOT", a.name)
	}
	words = append(words, "CALL", a.name)
	if a.arrival != nil {
		words = append(words, a.arrival.words()...)
	}
	return words
}

// shareHasCrashed is whether the node refuses connections, and the limit is still spread: then the node has forwarded nothing.
func (c *Client) shareHasCrashed(ctx context.Context, limit string, n, other *node, patience time.Duration) bool {
	if patience <= 0 || c.limits.of(limit).source != "local" {
		return false
	}
	probe := open(n, patience)
	defer probe.close(nil)
	if probe.ping(ctx, patience); !probe.wasClosedByNode() {
		return false
	}
	connection := other.connection(patience)
	peeked, _ := connection.await(ctx, connection.send([]string{"BRIGADE.PEEK", limit, "COST", "0"}, nil), patience).([]any)
	return len(peeked) > 3 && peeked[3] == "local"
}
