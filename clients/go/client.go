// Package brigade asks Brigade's nodes for decisions, and goes on when one of them dies.
package brigade

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	leftAlone = 2 * time.Second // a node that failed is asked last for so long
	settling  = 2 * time.Second // a settlement has to reach whoever decided
	charging  = 2 * time.Second // for a cost that was used already
)

// RequestError is the caller's mistake, which every node would answer alike: no such limit, a key that is missing, a wrong
// token. Code is the first word of the node's answer.
type RequestError struct {
	Code, Message string
}

func newRequestError(answer failure) *RequestError {
	return &RequestError{answer.code(), strings.TrimPrefix(string(answer), "ERR ")}
}

func (e *RequestError) Error() string { return e.Message }

// Decision is the answer to a request for tokens.
type Decision struct {
	Decided      bool   `json:"decided"` // false: no node decided, and Admitted is what the client was told to say then
	Admitted     bool   `json:"admitted"`
	Remaining    int    `json:"remaining"`      // whole tokens that are left
	RetryAfterMs int    `json:"retry_after_ms"` // -1: admitted or not decided, -2: no wait helps
	ResetAfterMs int    `json:"reset_after_ms"` // until the bucket is full again; only Throttle knows it
	Source       string `json:"source"`         // local, borrowed, home, strict, shadow or none
	Reservation  string `json:"reservation"`    // empty: none
	Node         string `json:"node"`           // HOST:PORT of the node that decided
	WantsReport  bool   `json:"-"`              // the limit's rate follows the outcomes of requests: see Begin

	// With Options.Reasons: why it was refused, such as empty, blocked, banned or too_costly.
	Reason string `json:"reason,omitempty"`
}

// Settlement is the answer to Settle.
type Settlement struct {
	Settled   bool `json:"settled"` // false: nothing was reserved, it was settled before, or no node could do it
	Refunded  int  `json:"refunded"`
	Overdraft int  `json:"overdraft"`
}

// Counts are a client's own since it was made.
type Counts struct {
	Undecided int64 `json:"undecided"` // decisions that no node took
	Failovers int64 `json:"failovers"` // requests that one node did not answer, or could not decide
	Unsettled int64 `json:"unsettled"` // reservations that are spent since no node settled them
}

// Undecided says what to answer when no node decides.
type Undecided int

const (
	Admit Undecided = iota
	Refuse
)

// Options of a client; the zero value is fine.
type Options struct {
	TimeoutMs int // for a decision, however many nodes are asked for it; 0: 80
	Undecided Undecided
	Token     string      // sent as AUTH
	TLS       *tls.Config // nil: in the clear
	Reasons   bool        // Acquire and Peek ask why a request was refused; nodes of earlier releases reject that
}

// Request says more about what is wanted of a limit.
type Request struct {
	Key      string
	Cost     int // 0: 1
	WaitMs   int // for tokens that are still to come
	Priority string
	Reserve  bool // the unused part can be given back with Settle
	ID       string
	Charge   bool // the tokens were used already, and are taken below zero, too
}

// Client may be used by many goroutines at once.
type Client struct {
	nodes                           []*node
	routes                          *routes // nil: every request goes to the first node that works
	options                         Options
	reports                         reports
	ending                          ending
	undecided, failovers, unsettled atomic.Int64
}

// NewClient takes the addresses that the nodes have for --redis, with commas. Their order is each client's own, so that
// they spread.
func NewClient(nodes string, options Options) (*Client, error) {
	if options.TimeoutMs == 0 {
		options.TimeoutMs = 80
	}
	c := &Client{options: options}
	for _, address := range strings.Split(nodes, ",") {
		node, err := newNode(address)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node)
	}
	dice := rand.New(rand.NewSource(time.Now().UnixNano()))
	dice.Shuffle(len(c.nodes), func(i, j int) { c.nodes[i], c.nodes[j] = c.nodes[j], c.nodes[i] })
	if len(c.nodes) > 1 {
		c.routes = newRoutes(c.nodes)
	}
	return c, nil
}

// DisableKeyRouting makes the client send every request to the same node, not a key to the node that owns it.
// Call it before the first request.
func (c *Client) DisableKeyRouting() {
	c.routes = nil
}

// Acquire takes tokens of the limit. The error is a *RequestError, or the context's.
func (c *Client) Acquire(ctx context.Context, limit string, request Request) (Decision, error) {
	return c.acquire(ctx, limit, request, request.options())
}

// AcquireFloat is Acquire for a cost of 0 or with a fraction, which is rounded up to a millionth. It ignores request.Cost.
func (c *Client) AcquireFloat(ctx context.Context, limit string, cost float64, request Request) (Decision, error) {
	request.Cost = 0
	return c.acquire(ctx, limit, request, append(request.options(), "COST", costWord(cost)))
}

func (c *Client) acquire(ctx context.Context, limit string, request Request, options []string) (Decision, error) {
	words := append([]string{"BRIGADE.ACQUIRE", limit}, options...)
	if request.ID != "" {
		words = append(words, "ID", keyWord(request.ID))
	}
	if request.Reserve {
		words = append(words, "RESERVE")
	}
	if request.Charge {
		words = append(words, "CHARGE")
	}
	timeout := c.timeout()
	if request.Charge && timeout < charging {
		timeout = charging // whoever is asked second charges it as well
	}
	return c.decide(ctx, limit, request.Key, c.withReason(words), acquired, timeout, time.Duration(request.WaitMs)*time.Millisecond)
}

// Peek says what Acquire would say, and takes nothing. Of a spread limit it says whether the asked
// node has enough without loans.
func (c *Client) Peek(ctx context.Context, limit string, request Request) (Decision, error) {
	words := append([]string{"BRIGADE.PEEK", limit}, request.options()...)
	return c.decide(ctx, limit, request.Key, c.withReason(words), acquired, c.timeout(), 0)
}

func (c *Client) withReason(words []string) []string {
	if c.options.Reasons {
		return append(words, "REASON")
	}
	return words
}

// Throttle asks a bucket of maxBurst + 1 tokens for the key, count more in period seconds; nothing has to be declared.
func (c *Client) Throttle(ctx context.Context, key string, maxBurst, count, period, quantity int) (Decision, error) {
	words := []string{"CL.THROTTLE", keyWord(key)}
	for _, number := range []int{maxBurst, count, period, quantity} {
		words = append(words, strconv.Itoa(number))
	}
	limit := "cl.throttle/" + words[2] + "/" + words[3] + "/" + words[4]
	return c.decide(ctx, limit, key, words, throttled, c.timeout(), 0)
}

// Settle gives back what cost left of a reservation. Does nothing when the decision reserved nothing.
func (c *Client) Settle(ctx context.Context, decision Decision, cost int) (Settlement, error) {
	return c.settle(ctx, decision, strconv.Itoa(cost))
}

// SettleFloat is Settle for a cost with a fraction, which is rounded up to a millionth.
func (c *Client) SettleFloat(ctx context.Context, decision Decision, cost float64) (Settlement, error) {
	return c.settle(ctx, decision, costWord(cost))
}

func (c *Client) settle(ctx context.Context, decision Decision, arguments ...string) (Settlement, error) {
	if decision.Reservation == "" {
		return Settlement{}, nil
	}
	nodes := append([]*node(nil), c.nodes...)
	sort.SliceStable(nodes, func(i, j int) bool { return nodes[i].address == decision.Node && nodes[j].address != decision.Node })
	words := append([]string{"BRIGADE.SETTLE", decision.Reservation}, arguments...)
	_, answer, err := c.ask(ctx, nodes, "", words, settling, 0)
	if wrong, is := err.(*RequestError); is && wrong.Code == "CONFLICT" {
		return Settlement{}, nil
	} else if is && strings.Contains(wrong.Message, "no such reservation") {
		err = nil
	}
	if err != nil {
		return Settlement{}, err
	}
	if answer == nil {
		c.unsettled.Add(1)
		return Settlement{}, nil
	}
	return Settlement{true, answer[0].(int), answer[1].(int)}, nil
}

// NoDecision is the answer when no node decides.
func (c *Client) NoDecision() Decision {
	c.undecided.Add(1)
	return Decision{Admitted: c.options.Undecided == Admit, RetryAfterMs: -1, ResetAfterMs: -1, Source: "none"}
}

func (c *Client) Counts() Counts {
	return Counts{c.undecided.Load(), c.failovers.Load(), c.unsettled.Load()}
}

func (c *Client) Close() {
	for _, limit := range c.reports.limits() {
		c.report(limit)
	}
	c.ending.wait()
	for _, node := range c.nodes {
		node.close()
	}
}

func (c *Client) timeout() time.Duration {
	return time.Duration(c.options.TimeoutMs) * time.Millisecond
}

func (c *Client) decide(ctx context.Context, limit, key string, words []string, read func([]any) Decision,
	timeout, wait time.Duration) (Decision, error) {
	node, answer, err := c.ask(ctx, c.inOrder(limit, key), limit, words, timeout, wait)
	if err != nil {
		return Decision{}, err
	}
	if answer == nil {
		return c.NoDecision(), nil
	}
	if c.routes != nil {
		c.routes.decided(limit)
	}
	decision := read(answer)
	decision.Decided, decision.Node = true, node.address
	return decision, nil
}

// ask returns the first node that answers, and its answer. Each but the last may take half of the time that is left, beside
// what the request may wait for tokens. The route of the limit is fetched on the way when it is due.
func (c *Client) ask(ctx context.Context, nodes []*node, limit string, words []string,
	timeout, wait time.Duration) (*node, []any, error) {
	ends := time.Now().Add(wait + timeout)
	for i := 0; i < len(nodes); i++ {
		node := nodes[i]
		left := time.Until(ends)
		waiting := left - timeout
		if waiting < 0 {
			waiting = 0
		}
		patience := left - waiting
		if i+1 < len(nodes) {
			patience /= 2
		}
		if patience <= 0 || ctx.Err() != nil {
			break
		}
		try := words
		if wait > 0 {
			try = append(words[:len(words):len(words)], "WAIT", fmt.Sprint(waiting.Milliseconds()))
		}
		var answer any = unsent{}
		for tries := 0; tries < 2 && answer == (unsent{}); tries++ { // its connection was closed meanwhile
			connection := node.connection(c.options, patience, wait > 0)
			c.fetchRoute(connection, node, limit, patience)
			answer = connection.await(ctx, connection.send(try), waiting+patience)
		}
		if answer == nil && ctx.Err() != nil { // not the node's fault
			break
		}
		switch answer := answer.(type) {
		case []any:
			node.setFailed(time.Time{})
			return node, answer, nil
		case int: // of BRIGADE.REPORT
			return node, nil, nil
		case failure:
			switch answer.code() {
			case "UNAVAILABLE":
				node.setFailed(time.Now().Add(leftAlone))
				if answer.moves() && len(nodes) == 1 {
					nodes = append(nodes, node)
				}
			case "UNCERTAIN", "TRYAGAIN":
			default:
				return nil, nil, newRequestError(answer)
			}
		default:
			node.setFailed(time.Now().Add(leftAlone))
		}
		c.failovers.Add(1)
	}
	return nil, nil, ctx.Err()
}

func (c *Client) fetchRoute(connection *connection, n *node, limit string, patience time.Duration) {
	if routes := c.routes; routes != nil && routes.beginQuery(limit, n, time.Now()) {
		query := connection.send([]string{"CLIENT", "ROUTE", limit})
		go func() { routes.learn(limit, n, connection.await(context.Background(), query, patience)) }()
	}
}

// inOrder puts the key's owner first, and nodes that failed last, but for one request after leftAlone, which finds out how
// they are.
func (c *Client) inOrder(limit, key string) []*node {
	now := time.Now()
	var owner *node
	if c.routes != nil {
		owner = c.routes.owner(limit, key, now)
	}
	type ranked struct {
		node   *node
		failed time.Time
	}
	ranks := make([]ranked, len(c.nodes))
	for i, node := range c.nodes {
		ranks[i] = ranked{node, node.failed()}
		if node == owner {
			first := ranks[i]
			copy(ranks[1:], ranks[:i])
			ranks[0] = first
		}
	}
	rank := func(r ranked) time.Time {
		if r.failed.After(now) {
			return r.failed
		}
		return time.Time{}
	}
	sort.SliceStable(ranks, func(i, j int) bool { return rank(ranks[i]).Before(rank(ranks[j])) })
	if !ranks[0].failed.IsZero() {
		ranks[0].node.setFailed(now.Add(leftAlone))
	}
	nodes := make([]*node, len(ranks))
	for i, r := range ranks {
		nodes[i] = r.node
	}
	return nodes
}

func (r Request) options() []string {
	words := []string{}
	if r.Key != "" {
		words = append(words, "KEY", keyWord(r.Key))
	}
	if r.Cost != 0 {
		words = append(words, "COST", strconv.Itoa(r.Cost))
	}
	if r.Priority != "" {
		words = append(words, "PRIORITY", r.Priority)
	}
	return words
}

func acquired(answer []any) Decision {
	reservation, _ := answer[4].(string)
	reason := ""
	if len(answer) > 7 {
		reason, _ = answer[7].(string)
	}
	return Decision{Admitted: answer[0] == 1, Remaining: answer[1].(int), RetryAfterMs: answer[2].(int), ResetAfterMs: -1,
		Source: answer[3].(string), Reservation: reservation, WantsReport: len(answer) > 6 && answer[6] == "report", Reason: reason}
}

func throttled(answer []any) Decision {
	decision := Decision{Admitted: answer[0] == 0, Remaining: answer[2].(int), RetryAfterMs: -1,
		ResetAfterMs: 1000 * answer[4].(int), Source: "home"}
	if wait := answer[3].(int); wait >= 0 {
		decision.RetryAfterMs = 1000 * wait
	} else if !decision.Admitted { // -1 means both there: it was admitted, or it never can be
		decision.RetryAfterMs = -2
	}
	return decision
}
