package brigade

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	late    = 10 * time.Millisecond // after which a timer tells that this program was busy
	writing = time.Second           // only a node that reads nothing takes so long
	// A connection waits so long for the answer to a cancelled request, so that it can be used again.
	underWay  = 20 * time.Millisecond
	trusted   = time.Second      // after its last answer, a connection gets a request without a PING first
	opening   = 5 * time.Second  // a connection goes on opening for so long, for later calls
	listening = 10 * time.Minute // a connection is kept for a late answer as long as a reservation can be settled
	// After so long, the request of an undecided call is withdrawn if a local rate has refused it.
	claiming = 50 * time.Millisecond
)

// unsent is the answer of a connection that had ended.
type unsent struct{}

// silence stands in place of an answer.
type silence struct {
	sent    bool  // the request may have reached the node
	closed  bool  // the other side refused or closed the connection; false: the time was over
	cause   error // if it is closed
	wasIdle bool  // an idle connection has failed its PING, so a new one may work
	isShort bool  // this program could not make a socket
}

// lateAnswer says what becomes of the answer to an acquire if nobody waits for it any more.
type lateAnswer struct {
	holds    bool         // it may call for a settlement
	serves   bool         // its call is let in if no answer comes
	isServed *atomic.Bool // no local rate has refused it
	hear     func(any)    // gets it, or a silence if it is lost; called with the connection's mutex
}

type request struct {
	answer chan any
	late   *lateAnswer // nil: it is no acquire
	bytes  []byte      // while its connection opens
	ended  bool
}

func (r *request) end(answer any) {
	if !r.ended {
		r.ended = true
		r.answer <- answer
	}
}

// connection is shared by requests: answers keep the order of their requests.
type connection struct {
	mutex   sync.Mutex
	conn    net.Conn // nil until it is open
	pending []*request
	closed  bool
	refused any   // the answer to a wrong token, or a shortage
	leaves  bool  // its node is drained or full, or nobody waits for its answers
	byNode  error // how the other side has closed it
	opened  time.Time
	heardAt time.Time
	expiry  *time.Timer // not nil: only late answers are awaited
}

func open(n *node, patience time.Duration) *connection {
	if patience < opening {
		patience = opening
	}
	c := &connection{}
	go c.run(n, patience)
	return c
}

func dial(address string, trust *tls.Config, patience time.Duration) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: patience}
	if trust == nil {
		return dialer.Dial("tcp", address)
	}
	return tls.DialWithDialer(dialer, "tcp", address, trust)
}

func (c *connection) run(n *node, patience time.Duration) {
	begun := time.Now()
	conn, err := dial(n.address, n.trust, patience)
	if isShortage(err) {
		c.endShort(n)
		return
	}
	if err != nil {
		var slow net.Error
		if errors.As(err, &slow) && slow.Timeout() {
			err = nil
		}
		c.close(err)
		return
	}
	n.openingTook.Store(int64(time.Since(begun)))
	c.mutex.Lock()
	c.conn, c.opened = conn, time.Now()
	if c.closed {
		conn.Close()
	}
	if n.isFallback { // this server is not the one beside the node
		c.putFirst("CLIENT", "REMOTE")
	}
	var login *request
	if n.token != "" {
		login = c.putFirst("AUTH", n.token)
	}
	var waiting []byte
	for _, r := range c.pending {
		waiting = append(waiting, r.bytes...)
	}
	_, err = conn.Write(waiting)
	c.mutex.Unlock()
	defer func() { c.close(err) }()
	for in := bufio.NewReader(conn); err == nil; {
		var answer any
		if answer, err = decode(in); err != nil {
			return
		}
		if n.outage.hear(); !c.receive(answer, login) {
			return
		}
	}
}

// putFirst needs the mutex, and a connection that has sent nothing.
func (c *connection) putFirst(words ...string) *request {
	r := &request{answer: make(chan any, 1), bytes: encode(words)}
	c.pending = append([]*request{r}, c.pending...)
	time.AfterFunc(trusted, func() { c.giveUp(r) })
	return r
}

// receive is false when the connection is of no use any more: nobody asked, or the token is wrong.
func (c *connection) receive(answer any, login *request) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if len(c.pending) == 0 {
		return false
	}
	c.heardAt = time.Now()
	first := c.pending[0]
	c.pending = c.pending[1:]
	if wrong, is := answer.(failure); is && first == login && wrong.code() != "ERR" { // ERR: it has no users
		c.refused = wrong
	}
	if c.refused != nil {
		answer = c.refused
	}
	if told, is := answer.(failure); is && told.moves() {
		c.leaves = true
	}
	if first.ended && first.late != nil {
		first.late.hear(answer)
	}
	first.end(answer)
	c.closed = (c.refused != nil || c.leaves) && len(c.pending) == 0 // the node may know the token by the next request
	return !c.closed
}

// age tells whether it has had no answer yet, or none for so long that its node may have stopped, or a gateway forgotten it.
func (c *connection) age() (isNew, isIdle bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.heardAt.IsZero(), c.conn != nil && time.Since(c.opened) > trusted && time.Since(c.heardAt) > trusted
}

func (c *connection) ping(ctx context.Context, patience time.Duration) any {
	return c.await(ctx, c.send([]string{"PING"}, nil), patience)
}

func (c *connection) send(words []string, late *lateAnswer) *request {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	r := &request{answer: make(chan any, 1), late: late}
	if c.closed || c.expiry != nil {
		if c.refused != nil {
			r.end(c.refused)
		} else {
			r.end(unsent{})
		}
		return r
	}
	c.pending = append(c.pending, r)
	if c.conn == nil {
		r.bytes = encode(words)
		return r
	}
	_ = c.conn.SetWriteDeadline(time.Now().Add(writing))
	if _, err := c.conn.Write(encode(words)); err != nil {
		c.conn.Close() // run() ends what is pending
	}
	return r
}

// await returns the answer, or a silence.
func (c *connection) await(ctx context.Context, r *request, patience time.Duration) any {
	for {
		due, timer := time.Now().Add(patience), time.NewTimer(patience)
		select {
		case answer := <-r.answer:
			timer.Stop()
			return answer
		case <-ctx.Done():
			timer.Stop()
			c.mutex.Lock()
			if c.stopWaiting(r); r.late != nil {
				r.late.serves = false
			}
			c.mutex.Unlock()
			time.AfterFunc(underWay, func() {
				if c.isUnanswered(r) {
					c.giveUp(r)
				}
			})
			return <-r.answer
		case <-timer.C:
			if patience = time.Since(due); patience > late { // the answer may be there already: the time is not the node's fault
				continue
			}
		}
		c.giveUp(r)
		return <-r.answer // it may have come at the last moment
	}
}

// stopWaiting needs the mutex. A request that has not been sent never is.
func (c *connection) stopWaiting(r *request) {
	r.end(silence{sent: c.conn != nil})
	for i, other := range c.pending {
		if other == r && c.conn == nil {
			c.pending = append(c.pending[:i], c.pending[i+1:]...)
			return
		}
	}
}

func (c *connection) isOpen() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.conn != nil
}

func (c *connection) isUnanswered(r *request) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, other := range c.pending {
		if other == r {
			return true
		}
	}
	return false
}

// giveUp abandons the connection if nobody waits for the answers that are still to come. Ending the sending side makes the node
// withdraw what it has not decided, so a call that is served forbids it. Some proxies then drop its answers, so it is done only if
// they hold nothing.
func (c *connection) giveUp(r *request) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.stopWaiting(r)
	abandoned, acquires, holds, serves := len(c.pending) > 0 && c.expiry == nil, false, false, false
	for _, other := range c.pending {
		abandoned = abandoned && other.ended
		acquires = acquires || other.late != nil
		holds = holds || other.late != nil && other.late.holds
		serves = serves || other.late != nil && other.late.serves
	}
	if !abandoned {
		return
	}
	sender, isOpen := c.conn.(interface{ CloseWrite() error })
	if !acquires || !isOpen {
		c.closeLocked(nil)
		return
	}
	if !holds && !serves {
		_ = sender.CloseWrite()
	} else if !holds {
		time.AfterFunc(claiming, func() {
			if !c.isServed() {
				_ = sender.CloseWrite()
			}
		})
	}
	c.leaves, c.expiry = true, time.AfterFunc(listening, func() { c.close(nil) })
}

// isServed is whether a program goes on with a call whose answer is still to come.
func (c *connection) isServed() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, r := range c.pending {
		if r.late != nil && r.late.serves && r.late.isServed.Load() {
			return true
		}
	}
	return false
}

func (c *connection) close(byNode error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.closeLocked(byNode)
}

func (c *connection) closeLocked(byNode error) {
	if !c.closed {
		c.byNode = byNode
	}
	c.closed = true
	if c.conn != nil {
		c.conn.Close()
	}
	if c.expiry != nil {
		c.expiry.Stop()
	}
	lost := silence{sent: c.conn != nil, closed: c.byNode != nil, cause: c.byNode}
	for _, r := range c.pending {
		r.end(lost)
		if lost.sent && r.late != nil {
			r.late.hear(lost)
		}
	}
	c.pending = nil
}

func (c *connection) wasClosedByNode() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.byNode != nil
}

func (c *connection) expectsHolding() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, r := range c.pending {
		if r.ended && r.late != nil && r.late.holds {
			return true
		}
	}
	return false
}

// load is how many requests wait for answers; false: it can't be asked more. A late answer holds up those behind it.
func (c *connection) load() (int, bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return len(c.pending), !c.closed && c.refused == nil && !c.leaves && (len(c.pending) == 0 || !c.pending[0].ended)
}

func (c *connection) isClosed() bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.closed
}
