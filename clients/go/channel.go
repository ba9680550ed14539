package brigade

import (
	"bufio"
	"container/list"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A channel carries a client's waiting calls to one node (protocol 16.4). They share one connection, a wire, and their tags let the
// answers come in any order.

const (
	watching    = time.Second // between the PINGs to a node at which calls wait, and for their answers
	pings       = 2           // that a node must miss in a row
	idleBeats   = 30          // after which a channel without calls closes its wires
	decidingMax = 256         // calls on a wire that the node has neither answered nor queued
	steps       = 8           // of a timeout; a step counts as one however late it ends, so a busy program does not take its nodes for dead
	wiresMax    = 32          // to one address: a wire whose node cannot decide stays open for the calls that wait there
)

// signal wakes a call, which then looks at what has changed.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// sleep needs the mutex, and gives it up meanwhile.
func (s signal) sleep(ctx context.Context, mutex *sync.Mutex, most time.Duration) {
	mutex.Unlock()
	select {
	case <-s:
	case <-time.After(most):
	case <-ctx.Done():
	}
	mutex.Lock()
}

// errand is one command.
type errand struct {
	words    func() []string
	changed  signal      // at its answer
	onQueued func(*wire) // a held call has none
	wire     *wire
	tag      int
	isQueued bool
	sentAt   time.Time
	answer   any
	late     func(any) // gets the answer if nobody waits for it any more
}

func (e *errand) end(answer any) {
	if e.answer = answer; e.late != nil {
		e.late(answer)
	}
	e.changed.raise()
}

// wire needs its channel's mutex, except in run.
type wire struct {
	channel         *channel
	calls, held     map[int]*errand
	deciding        map[*errand]bool
	leaves          bool // it takes no further calls
	greetings, tags int  // the former: answers that are due
	heardAt         time.Time
	unsent          []byte
	changed         signal // wakes its writer
	ctx             context.Context
	close           func()
}

func newWire(c *channel) *wire {
	w := &wire{channel: c, calls: map[int]*errand{}, held: map[int]*errand{}, deciding: map[*errand]bool{}, changed: make(signal, 1)}
	w.ctx, w.close = context.WithCancel(context.Background())
	if c.node.token != "" {
		w.greet("AUTH", c.node.token)
	}
	if c.node.isFallback {
		w.greet("CLIENT", "REMOTE")
	}
	w.greet("CLIENT", "TAGS")
	go w.run()
	return w
}

func (w *wire) run() {
	conn, err := dial(w.channel.node.address, w.channel.node.trust, opening)
	isShort := isShortage(err)
	if err == nil {
		go w.flush(conn)
	}
	for in := bufio.NewReader(conn); err == nil; {
		var answer any
		if answer, err = decode(in); err == nil {
			w.receive(answer)
		}
	}
	var slow net.Error
	w.channel.mutex.Lock()
	defer w.channel.mutex.Unlock()
	w.end(silence{closed: !isShort && !(errors.As(err, &slow) && slow.Timeout()), cause: err, isShort: isShort})
}

func (w *wire) flush(conn net.Conn) {
	context.AfterFunc(w.ctx, func() { conn.Close() }) // also ends a write that blocks
	for w.ctx.Err() == nil {
		w.channel.mutex.Lock()
		w.changed.sleep(w.ctx, w.channel.mutex, time.Hour)
		bytes := w.unsent
		w.unsent = nil
		w.channel.mutex.Unlock()
		_, _ = conn.Write(bytes) // the reader hears of a failure
	}
}

func (w *wire) write(words ...string) {
	w.unsent = append(w.unsent, encode(words)...)
	w.changed.raise()
}

func (w *wire) greet(words ...string) {
	w.greetings++
	w.write(words...)
}

func (w *wire) ping() {
	if w.greetings == 0 {
		w.greet("CLIENT", "TAGS")
	}
}

func (w *wire) send(e *errand) {
	w.tags++
	e.wire, e.tag, e.sentAt = w, w.tags, time.Now()
	tag := []string{"BRIGADE.HOLD", strconv.Itoa(e.tag)}
	if e.onQueued == nil {
		w.held[e.tag] = e
	} else {
		tag[0], w.calls[e.tag], w.deciding[e] = "BRIGADE.TAG", e, true
	}
	w.write(append(tag, e.words()...)...)
}

func (w *wire) cancel(e *errand) {
	if w.held[e.tag] == nil && w.calls[e.tag] == nil {
		return
	}
	delete(w.held, e.tag)
	w.write("BRIGADE.CANCEL", strconv.Itoa(e.tag))
}

func (w *wire) receive(answer any) {
	w.channel.mutex.Lock()
	defer w.channel.mutex.Unlock()
	w.channel.node.outage.hear()
	wrong, isWrong := answer.(failure)
	switch fields, _ := answer.([]any); {
	case len(fields) == 3 && fields[0] == "TAG":
		tag, _ := fields[1].(int)
		w.answer(tag, fields[2])
	case w.greetings > 0 && (!isWrong || strings.HasPrefix(string(wrong), "ERR no password")):
		if w.greetings--; w.greetings > 0 {
			return
		}
	case isWrong: // such as a wrong token, or a server that knows no CLIENT TAGS
		w.end(wrong)
	default:
		w.end(silence{closed: true, cause: errors.New("an answer to nothing")})
	}
	if w.heardAt, w.channel.heardAt = time.Now(), time.Now(); w.leaves && len(w.calls) == 0 {
		w.end(nil)
	}
	w.channel.pump()
}

func (w *wire) answer(tag int, answer any) {
	e := w.calls[tag]
	if delete(w.deciding, e); e == nil {
		e = w.held[tag]
	}
	if e != nil && answer == "QUEUED" {
		if e.isQueued = true; e.onQueued != nil {
			e.onQueued(w)
		}
		return
	}
	delete(w.calls, tag)
	delete(w.held, tag)
	wrong, _ := answer.(failure)
	// Another connection to the same address may lead to a node that decides.
	w.leaves = w.leaves || wrong.moves() && len(w.channel.wires) < wiresMax
	if wrong.code() == "CANCELLED" {
		answer = silence{sent: true}
	}
	if e != nil {
		e.end(answer)
	}
}

// end also ends the calls that were not sent, unless why is nil.
func (w *wire) end(why any) {
	if !w.channel.wires[w] {
		return
	}
	delete(w.channel.wires, w)
	w.close()
	lost, _ := why.(silence)
	for _, e := range w.calls {
		e.end(silence{sent: true, closed: lost.closed, cause: lost.cause})
	}
	if w.calls, w.held, w.leaves = nil, nil, true; why != nil {
		w.channel.endUnsent(why)
	}
	w.channel.pump()
}

// channel needs the mutex, which is that of the client's lines.
type channel struct {
	mutex      *sync.Mutex
	node       *node
	wires      map[*wire]bool
	heardAt    time.Time
	unsent     list.List // of *errand
	isWatching bool
}

// exchange returns the answer, or a silence. The node must show within patience that it answers. ends is the end of the wait.
func (c *channel) exchange(ctx context.Context, e *errand, late *lateAnswer, patience time.Duration, ends time.Time, timeout time.Duration) any {
	sleep := func(until time.Time) {
		for e.answer == nil && ctx.Err() == nil && time.Now().Before(until) {
			e.changed.sleep(ctx, c.mutex, time.Until(until))
		}
	}
	entry, begun := c.unsent.PushBack(e), time.Now()
	c.pump()
	for missed := 0; e.wire == nil && e.answer == nil && ctx.Err() == nil && missed < steps; missed++ {
		heardAt, step := c.heardAt, patience/steps
		if missed == 0 { // thousands may stand here
			step = max(step, time.Since(begun)/2)
		}
		if sleep(time.Now().Add(step)); c.heardAt.After(heardAt) { // its patience lasts as long as the node answers others
			missed = -1
		}
	}
	if c.unsent.Remove(entry); e.wire == nil && e.answer == nil {
		return silence{wasIdle: ctx.Err() == nil && c.closeIdle()}
	}
	sleep(ends)
	for range steps {
		sleep(time.Now().Add(timeout / steps))
	}
	if lost, _ := e.answer.(silence); lost.sent {
		late.hear(lost)
	}
	if e.late = late.hear; e.answer != nil {
		return e.answer
	}
	if !late.serves || ctx.Err() != nil {
		e.wire.cancel(e)
	}
	time.AfterFunc(claiming, func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		if !late.isServed.Load() {
			e.wire.cancel(e)
		}
	})
	return silence{sent: true}
}

// closeIdle is for wires that a gateway may have forgotten. One that is still opening goes on, for later calls.
func (c *channel) closeIdle() (closed bool) {
	for w := range c.wires {
		if !w.heardAt.IsZero() && len(w.calls) == 0 {
			w.end(nil)
			closed = true
		}
	}
	return closed
}

func (c *channel) freeWire() (free *wire) {
	for w := range c.wires {
		if !w.leaves && (free == nil || w.heardAt.After(free.heardAt)) {
			free = w
		}
	}
	if free == nil {
		free = newWire(c)
		c.wires[free] = true
	}
	if !c.isWatching {
		c.watch(0, 0)
	}
	return free
}

// pump sends what it can, in order. A node must show that it answers before it gets a call.
func (c *channel) pump() {
	for c.unsent.Len() > 0 {
		w := c.freeWire()
		if len(w.deciding) >= decidingMax {
			return
		}
		if time.Since(w.heardAt) > trusted {
			w.ping()
			return
		}
		w.send(c.unsent.Remove(c.unsent.Front()).(*errand))
	}
}

func (c *channel) endUnsent(why any) {
	for c.unsent.Len() > 0 {
		c.unsent.Remove(c.unsent.Front()).(*errand).end(why)
	}
}

// watch leaves a node that has stopped answering.
func (c *channel) watch(missed, idle int) {
	heardAt := c.heardAt
	c.isWatching = true
	time.AfterFunc(watching, func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		hasCalls := c.unsent.Len() > 0
		for w := range c.wires {
			hasCalls = hasCalls || len(w.calls) > 0
		}
		switch {
		case c.heardAt.After(heardAt):
			missed, idle = 0, 0
		case !hasCalls:
			if missed, idle = 0, idle+1; idle > idleBeats {
				c.close()
			}
		case missed < pings:
			missed++
			c.freeWire().ping()
		default:
			c.node.noteFailure(true)
			c.close()
		}
		if c.isWatching = false; len(c.wires) > 0 {
			c.watch(missed, idle)
		}
	})
}

func (c *channel) close() {
	c.endUnsent(silence{})
	for w := range c.wires {
		w.end(silence{})
	}
}
