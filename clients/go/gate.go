package brigade

import (
	"context"
	"errors"
	"reflect"
	"time"

	"brigade/internal/pool"
)

const (
	gateNameMax = 64                          // bytes
	ginKey      = "_gin-gonic/gin/contextkey" // gin.ContextKey, for which a *gin.Context returns itself
)

// ErrPoolBusy says that a gate has refused the request. Its middleware answers 503 in place of a failure.
var ErrPoolBusy = errors.New("brigade: the pool is busy")

var gates = &pool.Gates

// Gate stands before a pool, or before anything else that only so many can use at once. It orders the requests that wait, and refuses
// those that wait too long (protocol 16.8).
type Gate struct {
	queue   *pool.Queue
	reports gateReports
}

// Gate makes a gate with so many places. The limit supplies its terms, and shows its waits and refusals under the name "gate".
func (c *Client) Gate(limit string, size int) *Gate {
	return c.NamedGate(limit, size, "gate")
}

// NamedGate is Gate with a name. It panics unless that has 1 to 64 bytes, and there is a place.
func (c *Client) NamedGate(limit string, size int, name string) *Gate {
	if size < 1 || name == "" || len(name) > gateNameMax {
		panic("brigade: expected a gate with at least one place, and a name of 1 to 64 bytes")
	}
	pool.HasGates.Store(true)
	return &Gate{pool.NewQueue(size, pool.Wait, pool.WaitersMax), newGateReports(c, name, limit)}
}

// Enter waits for a place, which leave gives back. ctx is the request's, or derived from it; any other work is never refused.
// The error is ErrPoolBusy, or the context's. Calling leave twice, or after an error, does nothing.
func (g *Gate) Enter(ctx context.Context) (leave func(), err error) {
	if err := ctx.Err(); err != nil {
		return func() {}, err
	}
	c := newCheckout(ctx, g)
	gates.Lock()
	defer gates.Unlock()
	for c.join(); c.ticket.State != pool.Admitted; {
		switch {
		case ctx.Err() != nil:
			c.queue.Leave(c.ticket)
			return func() {}, ctx.Err()
		case c.ticket.State == pool.Waiting:
			c.wait(ctx)
		case c.mayBeRefused():
			return func() {}, c.refuse()
		default:
			c.join() // as begun work
		}
	}
	if c.gated != nil && !c.gated.IsOver.Load() {
		c.gated.HadPlace.Store(true)
	}
	c.count(false)
	return c.leave, nil
}

// checkout is one wait for a place, and then that place. Its methods need the mutex `gates`, except for leave.
type checkout struct {
	*Gate
	gated              *pool.Request // nil: it is no request
	customer, priority string
	isFirst, isCounted bool
	asked              time.Time
	visit              *pool.Visit
	ticket             *pool.Ticket
	woken              chan struct{}
}

func newCheckout(ctx context.Context, gate *Gate) *checkout {
	c := &checkout{Gate: gate, asked: time.Now()}
	ctx = requestContext(ctx)
	if gated := pool.RequestOf(ctx); gated != nil {
		c.gated, c.isFirst = gated, !gated.HadPlace.Load() && !gated.IsOver.Load()
		c.priority, _ = ctx.Value(pool.PriorityKey{}).(string)
		if c.customer, _ = ctx.Value(pool.CustomerKey{}).(string); c.customer == "" {
			c.customer = gated.Address
		}
	}
	return c
}

// requestContext looks behind a *gin.Context, which by default hides the values of its request's context.
func requestContext(ctx context.Context) context.Context {
	if gin := reflect.Indirect(reflect.ValueOf(ctx.Value(ginKey))); gin.Kind() == reflect.Struct && pool.RequestOf(ctx) == nil {
		if field := gin.FieldByName("Request"); field.IsValid() && !field.IsZero() {
			if request, is := field.Interface().(interface{ Context() context.Context }); is {
				return request.Context()
			}
		}
	}
	return ctx
}

// mayBeRefused spares a job that has outlived its request while it waited. The other checkouts of a refused request are no jobs.
func (c *checkout) mayBeRefused() bool {
	return c.isFirst && !c.gated.HadPlace.Load() && !c.reports.terms.isShadow && (!c.gated.IsOver.Load() || c.gated.IsRefused())
}

// isShadowed is whether only shadow mode spares it.
func (c *checkout) isShadowed() bool {
	return c.reports.terms.isShadow && c.isFirst && !c.isCounted
}

func (c *checkout) beginIfSpared() {
	if !c.mayBeRefused() {
		c.visit.Begin()
	}
}

func (c *checkout) join() {
	c.visit = &pool.Visit{Customer: c.customer, Rank: c.reports.terms.rankOf(c.priority)}
	if c.gated != nil {
		if c.gated.Visit == nil {
			c.gated.Visit = c.visit
		}
		c.visit = c.gated.Visit
	}
	c.beginIfSpared()
	c.woken = make(chan struct{})
	c.queue.Wait = c.reports.terms.wait
	c.ticket = c.queue.Join(c.visit, func() { close(c.woken) }, time.Now())
	if c.isShadowed() {
		c.ticket.Until = c.asked.Add(c.reports.terms.wait)
	}
	c.reports.schedule()
}

// wait unlocks the mutex meanwhile.
func (c *checkout) wait(ctx context.Context) {
	var expired <-chan time.Time
	if !c.ticket.Until.IsZero() {
		expired = time.After(time.Until(c.ticket.Until))
	}
	gates.Unlock()
	select {
	case <-c.woken:
	case <-ctx.Done():
	case <-expired:
	}
	gates.Lock()
	if ctx.Err() == nil {
		c.beginIfSpared()
		c.queue.Refuse(c.ticket)
		if c.ticket.State == pool.Waiting && c.isShadowed() {
			c.count(true)
		}
	}
	c.ticket.Until = time.Time{} // if it still waits, its request has begun
}

func (c *checkout) count(isRefused bool) {
	if !c.isCounted {
		c.reports.count(isRefused, c.customer, time.Since(c.asked))
	}
	c.isCounted = true
}

func (c *checkout) refuse() error {
	limit := c.reports.terms.limit
	c.gated.RefusedBy.Store(&limit)
	c.count(true)
	return ErrPoolBusy
}

func (c *checkout) leave() {
	gates.Lock()
	defer gates.Unlock()
	c.queue.Leave(c.ticket)
	c.reports.schedule()
}
