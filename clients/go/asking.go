package brigade

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Which node is asked next, and what its answer means.

const oldNode = time.Minute // a node that rejected the option SLOT is asked without it for so long

// command is a request, for however many nodes are asked.
type command struct {
	words         []string
	timeout, wait time.Duration // wait is added, for tokens that are still to come
	limit, key    string        // of a decision
	owner         *node         // nil: unknown
	once          bool          // each copy that arrives has its effect
	cost          string        // of an acquire
	reserve       bool
	named         bool // it may take a slot, which gets a name in case the answer is lost
	copies        *copies
	backsUp       bool // it is the reservation among the copies
}

// copies are the admissions of an acquire of a spread limit, which goes on to the next node when one is silent, as a reservation.
// That is given back if the first copy turns out to be admitted too, or its answer is lost.
type copies struct {
	admitted    atomic.Int32
	node        *node
	reservation string
}

// asBackup returns the command for the next node. A reservation needs no change: its late copy is given back.
func (asked *command) asBackup() *command {
	backup := *asked
	if !asked.reserve {
		backup.words = append(asked.words[:len(asked.words):len(asked.words)], "RESERVE")
		backup.reserve, backup.backsUp = true, true
	}
	return &backup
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
		suspect, mayBeCharged := asked.owner, false
		switch answer := told.(type) {
		case []any:
			node.setFailed(time.Time{})
			if asked.backsUp && answer[4] != nil && answer[3] != "home" { // home: the limit has changed, and may have slots
				asked.copies.node, asked.copies.reservation, answer[4] = node, answer[4].(string), nil
				c.noteCopy(asked.copies)
			}
			return node, answer, nil
		case int: // of BRIGADE.REPORT
			return node, nil, nil
		case failure:
			switch code := answer.code(); {
			case code == "UNAVAILABLE":
				node.setFailed(time.Now().Add(leftAlone))
				if answer.moves() && len(nodes) == 1 {
					nodes = append(nodes, node)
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
			node.setFailed(time.Now().Add(leftAlone))
			silent, is := told.(silence)
			if suspect, mayBeCharged = node, !is || silent.sent; !silent.closed {
				suspect = nil
			}
		}
		c.failovers.Add(1)
		if asked.copies != nil && told == (silence{sent: true}) {
			asked = asked.asBackup()
		} else if asked.once && mayBeCharged && (i+1 == len(nodes) || !c.deciderHasCrashed(ctx, asked, suspect, ends)) {
			break
		}
	}
	return nil, nil, ctx.Err()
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
		holds := asked.named || asked.reserve || asked.copies != nil
		late = &lateAnswer{holds, func(answer any) { c.giveBack(n, asked, name, answer) }}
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
		if left := time.Until(*ends); asked.once && (asked.copies == nil || left < answering) {
			answering = left
		}
		answer = connection.await(ctx, connection.send(words, late), answering)
	}
	if answer == (unsent{}) {
		return silence{}
	}
	return answer
}

// deciderHasCrashed is whether the suspect decides this command, and refuses connections. Only then may the command be charged a
// second time, and never by a strict limit.
func (c *Client) deciderHasCrashed(ctx context.Context, asked *command, suspect *node, ends time.Time) bool {
	source, patience := c.limits.of(asked.limit).source, time.Until(ends)/2
	if suspect == nil || patience <= 0 || source != "local" && (source != "home" || suspect != asked.owner) {
		return false
	}
	connection := open(suspect.address, c.options, patience)
	defer connection.close(false)
	connection.ping(ctx, patience)
	// An old route is fetched ahead of the command, and has been learned by now.
	return connection.wasClosedByNode() && (source == "local" || !c.routes.hasMoved(asked.limit, asked.key, suspect))
}

// giveBack gets an answer to an acquire that nobody waits for, so nobody else would settle what it holds. It does not block.
func (c *Client) giveBack(from *node, asked *command, name string, answer any) {
	items, _ := answer.([]any)
	_, lost := answer.(silence)
	switch admitted := len(items) > 4 && items[0] == 1; {
	case admitted && items[4] != nil:
		c.refund(from, items[4].(string))
	case asked.copies != nil && (lost || admitted && items[3] != "shadow"):
		c.noteCopy(asked.copies)
	case lost && name != "":
		c.settleLater([]string{"SLOT", name, asked.limit, keyWord(asked.key)}, func(n *node) bool { return n != from && !n.isOld() })
	}
}

func (c *Client) noteCopy(both *copies) {
	if both.admitted.Add(1) == 2 {
		c.refund(both.node, both.reservation)
	}
}

func (c *Client) refund(giver *node, reservation string) {
	c.settleLater([]string{reservation, "0", "OUTCOME", string(Ignore)}, func(n *node) bool { return n == giver })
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
