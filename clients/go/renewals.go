package brigade

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"log"
	"sync"
	"time"
)

// firstReport is the time from a running call's first Used to the renewal that carries it. A program that is killed later is not
// billed the estimate, and a short call sends nothing.
const firstReport = time.Second

// Renew keeps the decision's reservation or slot, and returns for how long. It returns 0 if the decision has none, or no node
// confirmed it. A *RequestError with the code GONE says that it has ended.
func (c *Client) Renew(ctx context.Context, decision Decision) (time.Duration, error) {
	return c.renew(ctx, decision, "")
}

// RenewUsed is Renew with the call's total cost so far. The limit holds the larger of that and the estimate, and a call that is never
// settled is billed its last report.
func (c *Client) RenewUsed(ctx context.Context, decision Decision, cost float64) (time.Duration, error) {
	return c.renew(ctx, decision, costWord(cost))
}

func (c *Client) renew(ctx context.Context, decision Decision, cost string) (time.Duration, error) {
	if decision.Reservation == "" {
		return 0, nil
	}
	var giver *node
	for _, n := range c.nodes {
		if n.address == decision.Node {
			giver = n
		}
	}
	words := []string{"BRIGADE.RENEW", decision.Reservation}
	if cost != "" {
		words = append(words, cost)
	}
	_, answer, err := c.ask(ctx, awake(c.inOrder(giver, true), c.Timeout()), &command{words: words, timeout: settling})
	if answer == nil {
		return 0, err
	}
	return time.Duration(answer[0].(int)) * time.Millisecond, nil
}

// KeepSlot renews the request's reservation or slot until End. If a crash loses a slot, it takes another for that key and priority.
// Call it once, before the request's work begins.
func (r *Running) KeepSlot(key, priority string) {
	if r == nil || r.decision.Reservation == "" {
		return
	}
	all, a, hold := &r.client.renewals, r.decision.admission, r.client.limits.of(r.limit).hold
	r.renewal = &renewal{running: r, free: Request{Key: key, Priority: priority}, isSlot: hold > 0 || !a.reserve && !a.refundable,
		index: -1, kept: r.decision, pause: min(cmp.Or(hold/3, all.longestPause), all.longestPause)}
	if all.schedule(r.renewal, r.renewal.pause); r.costSoFar() != "" {
		all.schedule(r.renewal, firstReport)
	}
}

// renewal keeps the reservation of one running call.
type renewal struct {
	running *Running
	free    Request // for a slot in place of a lost one
	isSlot  bool

	// The mutex of renewals guards these.
	due     time.Time
	index   int // in the queue; -1: it is not there
	isEnded bool

	stepping sync.Mutex // guards the rest
	kept     Decision   // the call's own, or a slot in its place; without a reservation while the slot is lost
	pause    time.Duration
}

func (r *renewal) run() {
	r.stepping.Lock()
	defer r.stepping.Unlock()
	if r.isSettled() {
		return
	}
	if pause := r.step(); pause > 0 {
		r.running.client.renewals.schedule(r, pause)
	}
}

func (r *renewal) isSettled() bool {
	return r.running.decision.admission.isEnded.Load()
}

func (r *renewal) isReplaced() bool {
	return r.kept.Reservation != r.running.decision.Reservation
}

// step returns the time until the next one, or 0 if there is nothing to renew.
func (r *renewal) step() time.Duration {
	c, cost := r.running.client, ""
	if r.kept.Reservation == "" {
		return r.replace()
	} else if !r.isReplaced() {
		cost = r.running.costSoFar()
	}
	lasts, err := c.renew(context.Background(), r.kept, cost)
	switch wrong, isWrong := errors.AsType[*RequestError](err); {
	case lasts > 0:
		r.pause = min(lasts/3, c.renewals.longestPause)
		return r.pause
	case !isWrong:
		return r.retry()
	case wrong.Code != "GONE": // such as a node that is not yet upgraded
		return r.pause
	case !r.isSlot:
		if !r.running.decision.admission.isEnded.Swap(true) {
			c.courier.lose("limit " + r.running.limit + ": the reservation of a running call has ended")
		}
		return 0
	case r.isSettled():
		return 0
	}
	log.Printf("brigade: limit %s: a call has lost its slot, and takes the next free one", r.running.limit)
	r.kept = Decision{}
	return r.replace()
}

// retry is a tenth of a slot's hold.
func (r *renewal) retry() time.Duration {
	return r.pause * 3 / 10
}

// replace peeks first, because refusals count towards a ban.
func (r *renewal) replace() time.Duration {
	c, limit := r.running.client, r.running.limit
	peeked, err := c.peek(context.Background(), limit, r.free.Key, append(r.free.options(), "COST", "0"))
	if peeked.Decided && peeked.Admitted {
		r.kept, err = c.AcquireFloat(context.Background(), limit, 0, r.free)
	}
	if err != nil { // the limit is deleted
		return 0
	}
	return r.retry()
}

// finish follows the call's settlement. It waits for a step that is under way, and frees a slot that has replaced the call's own.
func (r *renewal) finish() {
	r.stepping.Lock()
	defer r.stepping.Unlock()
	if r.isReplaced() {
		<-r.running.client.Begin(r.running.limit, r.kept).End(Ignore)
	}
}

// renewals has one timer for all running calls of a client.
type renewals struct {
	longestPause time.Duration

	mutex   sync.Mutex
	queue   renewalQueue
	timer   *time.Timer
	wakesAt time.Time // zero: the timer is not set
}

// schedule never delays a renewal that is due earlier.
func (all *renewals) schedule(r *renewal, pause time.Duration) {
	due := time.Now().Add(pause)
	all.mutex.Lock()
	defer all.mutex.Unlock()
	if r.isEnded || r.index >= 0 && r.due.Before(due) {
		return
	}
	if r.due = due; r.index >= 0 {
		heap.Fix(&all.queue, r.index)
	} else {
		heap.Push(&all.queue, r)
	}
	all.wakeBy(due)
}

// remove leaves the timer set, so that short calls seldom touch it.
func (all *renewals) remove(r *renewal) {
	all.mutex.Lock()
	defer all.mutex.Unlock()
	if r.isEnded = true; r.index >= 0 {
		heap.Remove(&all.queue, r.index)
	}
}

// wakeBy needs the mutex.
func (all *renewals) wakeBy(due time.Time) {
	if !all.wakesAt.IsZero() && !due.Before(all.wakesAt) {
		return
	}
	if all.wakesAt = due; all.timer == nil {
		all.timer = time.AfterFunc(time.Until(due), all.wake)
	} else {
		all.timer.Reset(time.Until(due))
	}
}

func (all *renewals) wake() {
	all.mutex.Lock()
	defer all.mutex.Unlock()
	for now := time.Now(); len(all.queue) > 0 && !all.queue[0].due.After(now); {
		go heap.Pop(&all.queue).(*renewal).run()
	}
	if all.wakesAt = (time.Time{}); len(all.queue) > 0 {
		all.wakeBy(all.queue[0].due)
	}
}

// renewalQueue is a heap, with the earliest renewal first.
type renewalQueue []*renewal

func (q renewalQueue) Len() int           { return len(q) }
func (q renewalQueue) Less(i, j int) bool { return q[i].due.Before(q[j].due) }

func (q renewalQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *renewalQueue) Push(one any) {
	r := one.(*renewal)
	r.index, *q = len(*q), append(*q, r)
}

func (q *renewalQueue) Pop() any {
	last := len(*q) - 1
	r := (*q)[last]
	(*q)[last], r.index = nil, -1
	*q = (*q)[:last]
	return r
}
