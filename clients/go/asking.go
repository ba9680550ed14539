package brigade

import (
	"context"
	"strings"
	"time"
)

// Which node is asked next, and what its answer means.

const oldNode = time.Minute // a node that rejected an option, or BRIGADE.ACQUIREALL, is asked without it for so long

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
	goesOn        func() bool   // of a call that waits: whether it may ask again
	lingersUntil  time.Time     // and until when an attempt that it gave up may be in its way
	onSent        func()        // is also called if that has failed
	line          *line         // of a call that waits
	waitMax       time.Duration // for one of its requests
	queuedAt      time.Time     // its arrival, for the nodes' queues; zero: that of its next request
	heldAt        time.Time     // its beginning, if it has several limits and was held
	stay          time.Duration // of a visit
	isRejected    bool          // a middleware has logged its error, and serves it if it is admitted
	wasClosed     bool          // Close has ended its wait
	lacksRoom     bool          // it waits, and its last round met a shortage or its turn never came
	obstacle      *obstacle     // why its turn never came, if that is known
}

func (c *command) noteSent() {
	if c.onSent != nil {
		c.onSent()
	}
}

func (c *command) isClosing() bool {
	return c.goesOn != nil && !c.goesOn()
}

// ask returns the first node that answers, and its answer. Each but the last may take half of the time that is left, beside
// what the request may wait for tokens. A command that must arrive only once keeps to the node that it was sent to, unless it waits.
func (c *Client) ask(ctx context.Context, nodes []*node, asked *command) (*node, []any, error) {
	ends, rejected := time.Now().Add(asked.wait+asked.timeout), rejections{}
	asked.lacksRoom = false
	for i := 0; i < len(nodes) && time.Now().Before(ends) && ctx.Err() == nil; i++ {
		node := nodes[i]
		if asked.line != nil {
			asked.line.node.Store(node)
		}
		tried, replies := c.attemptAt(node, asked), node.outage.replies.Load()
		told := c.try(ctx, node, asked, tried, &ends, i+1 < len(nodes))
		if silent, _ := told.(silence); silent.isShort && asked.wait == 0 { // now it shares a connection, if one is open
			told = c.try(ctx, node, asked, tried, &ends, i+1 < len(nodes))
		}
		asked.noteSent()
		silent, _ := told.(silence)
		if silent.isShort {
			asked.lacksRoom = asked.goesOn != nil // its last round has no wait left
			c.shortage.say(false, "this program cannot open a socket, so calls may be undecided, or refused if they wait: raise its limit of open files")
			continue
		}
		if asked.goesOn != nil {
			told = withFullQueueRefused(told, asked)
			if asked.queuedAt.IsZero() && mayHaveQueued(told) {
				asked.queuedAt = tried.written
			}
			tried.sent = tried.sent.Add(longer(0, time.Since(tried.sent)-deciding))
		}
		wrong, _ := told.(failure)
		mayBeCharged := silent.sent || wrong.code() == "UNCERTAIN"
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
			node.setFailed(time.Time{})
			asked.answered = tried
			return node, answer, nil
		case int: // of BRIGADE.REPORT, BRIGADE.RENEW, BRIGADE.PAUSE or BRIGADE.RESET
			c.failovers.Add(rejected.overrule())
			if !asked.once { // a node that takes a report may still be too slow to decide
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
			case asked.goesOn != nil && strings.HasPrefix(string(answer), "ERR unknown option 'WAITED'"):
				node.unwaitedUntil.Store(time.Now().Add(oldNode).UnixNano())
				i--
				continue
			case tried != nil && node.learnRelease(tried, answer):
				ends = ends.Add(time.Since(tried.sent))
				i--
				continue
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
				node.outage.noteTimeout(replies)
			}
			isFar := node.isFallback && i > 0                                 // the nodes before it may have left too little time
			hasWaited := asked.goesOn != nil && silent.sent && !silent.closed // its watch judges the node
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
		if asked.goesOn != nil {
			if !time.Now().Before(ends) || !asked.goesOn() {
				break
			}
			for _, a := range asked.attempts {
				c.courier.change(func(b *backlog, now time.Time) { b.replace(a, now) })
				asked.lingersUntil = time.Now().Add(lingering)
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
	tried := &attempt{parts: asked.parts, name: newName(), sent: time.Now(), isNamed: n.takesNames(),
		namesSlot: asked.once && !asked.isCharge() && !n.isOld()}
	tried.isServed.Store(c.surelyServes(asked))
	if n.takesArrivals() {
		tried.arrival = asked.arrival
	}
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
	waiting := left - asked.timeout
	if waiting < 0 {
		waiting = 0
	}
	patience := left - waiting
	if hasNext {
		patience /= 2
	}
	words := asked.words[:len(asked.words):len(asked.words)]
	var late *lateAnswer
	if tried != nil {
		words = tried.withOptions(words)
		late = &lateAnswer{holds: asked.holds, serves: c.serves(asked), isServed: &tried.isServed, waits: asked.wait > 0}
		if since := tried.sent; late.waits && len(c.nodes) > 1 {
			late.isLost = func() bool { return n.isLost(since) }
		}
		late.hear = func(answer any) {
			c.reportUnheard(n, tried, answer)
			c.courier.change(func(b *backlog, now time.Time) {
				n.learnRelease(tried, answer)
				b.hear(tried, answer, now)
			})
		}
	}
	var answer any = unsent{}
	for tries := 0; tries < 2 && answer == (unsent{}) && !asked.isClosing(); tries++ { // its connection was closed or taken meanwhile
		connection := n.connection(patience, asked.wait > 0)
		isNew, isIdle := connection.age()
		// After a rejected token, the node would decide the request as an anonymous one.
		if isIdle || isNew && (asked.once || tried != nil) && (hasNext || asked.wait > 0 || !n.failed().IsZero() || n.token != "") {
			begun, pinging := time.Now(), patience
			if isIdle {
				pinging = (left - waiting) / 2
			}
			pinging = longer(pinging, shorter(waiting/4, watching)) // many calls that wait may open their connections at once
			switch pong := connection.ping(ctx, pinging).(type) {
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
			if _, isFree := connection.load(); !isFree || asked.wait > 0 {
				connection = n.connection(patience, asked.wait > 0)
			}
		}
		c.fetchRoute(connection, n, asked.limit, patience)
		sending := words
		if asked.goesOn != nil {
			waiting = longer(0, time.Until(*ends)-asked.timeout)
			sending, tried.written = append(sending, asked.waitWords(n, waiting)...), time.Now()
		}
		answering := waiting + patience
		if asked.once {
			answering = time.Until(*ends)
		}
		sent := connection.send(sending, late)
		asked.noteSent()
		answer = connection.await(ctx, sent, answering)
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
	if a.isNamed {
		words = append(words, "CALL", a.name)
	}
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
	connection := other.connection(patience, false)
	peeked, _ := connection.await(ctx, connection.send([]string{"BRIGADE.PEEK", limit, "COST", "0"}, nil), patience).([]any)
	return len(peeked) > 3 && peeked[3] == "local"
}
