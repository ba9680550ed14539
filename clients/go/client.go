// Package brigade asks Brigade's nodes for decisions, and goes on when one of them dies.
package brigade

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"brigade/internal/store"
	"brigade/internal/timing"
)

const (
	leftAlone = 2 * time.Second // a node that failed is asked last for so long
	settling  = 2 * time.Second // a settlement has to reach whoever decided
	charging  = 2 * time.Second // for a cost that was used already
	storing   = 3 * time.Second // an adapter's default timeout: it outlasts an election, which would otherwise be an error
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
	Source       string `json:"source"`         // local, borrowed, home, strict, shadow, none, or client for a local rate
	Reservation  string `json:"reservation"`    // empty: none
	Node         string `json:"node"`           // HOST:PORT of the node that decided
	WantsReport  bool   `json:"-"`              // the limit's rate follows the outcomes of requests: see Begin

	// With Options.Reasons: why it was refused, such as empty, blocked, banned or too_costly.
	Reason string `json:"reason,omitempty"`

	Repeated bool `json:"repeated,omitempty"` // the limit had counted its ID before

	admission *admission // nil: there is nothing to settle
	route     string     // under which a ceiling wants to hear of the first byte; empty: it does not
}

// Counts are a client's own since it was made.
type Counts struct {
	Undecided int64 `json:"undecided"` // decisions that no node took
	Failovers int64 `json:"failovers"` // requests that one node did not answer, or could not decide
	Unsettled int64 `json:"unsettled"` // settlements, and reports of undecided calls, that did not take effect
}

// Undecided says what to answer when no node decides. The zero value admits. An admitted call is reported, so that a quota bills it.
type Undecided int

const (
	Refuse Undecided = iota + 1
	Admit            // as the zero value, but also in place of an adapter's error
)

// Options of a client; the zero value is fine.
type Options struct {
	TimeoutMs int // for a decision, however many nodes are asked for it; 0: 80
	Undecided Undecided
	Token     string      // sent as AUTH, in place of a URL's password
	TLS       *tls.Config // nil: in the clear, except to rediss://
	Reasons   bool        // Acquire and Peek ask why a request was refused
	Fallback  string      // more addresses, with commas, which are asked in this order once all other nodes have failed

	FallbackTLS      *tls.Config // for those addresses; nil: TLS
	NoKeyRouting     bool        // every request goes to the same node, not a key to the node that owns it
	OverloadStatuses []int       // the HTTP statuses that tell an adaptive limit of overload; nil: 502, 503, 504 and 529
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
	storeTimeout                    time.Duration
	limits                          limits
	local                           localRates
	reports                         reports
	renewals                        renewals
	ending                          ending
	warning, shortage               rareWarning
	lines                           lines
	courier                         courier
	undecided, failovers, unsettled atomic.Int64
	closings                        atomic.Int64 // Close ends the calls that wait
}

// NewClient takes the addresses that the nodes have for --redis, with commas: HOST:PORT, or a redis:// or rediss:// URL.
// Their order is each client's own, so that they spread.
func NewClient(nodes string, options Options) (*Client, error) {
	options.OverloadStatuses = slices.Clone(options.OverloadStatuses)
	storeTimeout := time.Duration(options.TimeoutMs) * time.Millisecond
	if options.TimeoutMs == 0 {
		options.TimeoutMs, storeTimeout = 80, storing
	}
	c := &Client{options: options, storeTimeout: storeTimeout, local: localRates{byLimit: map[string]*localRate{}}}
	c.courier.client, c.courier.backlog = c, newBacklog(&c.limits)
	c.renewals.longestPause = timing.Renewal
	preferred, err := parseEndpoints(nodes, "address", options)
	if err != nil {
		return nil, err
	}
	for _, at := range preferred {
		c.nodes = append(c.nodes, newNode(at))
	}
	rand.Shuffle(len(c.nodes), func(i, j int) { c.nodes[i], c.nodes[j] = c.nodes[j], c.nodes[i] })
	if len(c.nodes) > 1 && !options.NoKeyRouting {
		c.routes = newRoutes(c.nodes)
	}
	if options.Fallback != "" {
		if options.FallbackTLS != nil {
			options.TLS = options.FallbackTLS
		}
		others, err := parseEndpoints(options.Fallback, "fallback address", options)
		if err != nil {
			return nil, err
		}
		for _, at := range others {
			c.nodes = append(c.nodes, newNode(at).remote)
		}
	}
	c.lines.open(c.nodes)
	return c, nil
}

// Acquire takes tokens of the limit. The error is a *RequestError, or the context's.
func (c *Client) Acquire(ctx context.Context, limit string, request Request) (Decision, error) {
	return c.acquireWhole(ctx, limit, request, false)
}

func (c *Client) acquireWhole(ctx context.Context, limit string, request Request, needsTraits bool) (Decision, error) {
	cost := "1"
	if request.Cost != 0 {
		cost = strconv.Itoa(request.Cost)
	}
	return c.acquire(ctx, limit, request, cost, request.options(), needsTraits)
}

// AcquireFloat is Acquire for a cost of 0 or with a fraction, which is rounded up to a millionth. It ignores request.Cost.
func (c *Client) AcquireFloat(ctx context.Context, limit string, cost float64, request Request) (Decision, error) {
	request.Cost = 0
	return c.acquire(ctx, limit, request, costWord(cost), append(request.options(), "COST", costWord(cost)), false)
}

func (c *Client) acquire(ctx context.Context, limit string, request Request, cost string, options []string, needsTraits bool) (Decision, error) {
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
	timeout := c.Timeout()
	if request.Charge && timeout < charging {
		timeout = charging
	}
	asked := &command{words: c.withReason(words), timeout: timeout, wait: time.Duration(request.WaitMs) * time.Millisecond,
		limit: limit, key: request.Key, needsTraits: needsTraits,
		parts: []taking{{limit, keyWord(request.Key), cost, keyWord(request.ID), request.Priority, request.Reserve, request.Charge, false}}}
	asked.once = request.ID == "" // a strict limit charges an id once, however often it comes
	asked.holds = request.Reserve || asked.once && !request.Charge && c.limits.of(limit).mayHaveSlots()
	if err := asked.choose(ctx); err != nil {
		return Decision{}, err
	}
	return c.decide(ctx, asked, acquired, !request.Reserve && !request.Charge)
}

// Peek says what Acquire would say, and takes nothing. Of a spread limit it says whether the asked
// node has enough without loans.
func (c *Client) Peek(ctx context.Context, limit string, request Request) (Decision, error) {
	return c.peek(ctx, limit, request.Key, request.options())
}

func (c *Client) peek(ctx context.Context, limit, key string, options []string) (Decision, error) {
	words := append([]string{"BRIGADE.PEEK", limit}, options...)
	return c.decide(ctx, &command{words: c.withReason(words), timeout: c.Timeout(), limit: limit, key: key}, acquired, false)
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
	asked := &command{words: words, timeout: c.Timeout(), limit: limit, key: key, once: quantity != 0}
	if store.IsMarked(ctx) {
		return c.throttleAsStore(ctx, asked)
	}
	return c.decide(ctx, asked, throttled, false)
}

// NoDecision is the answer when no node decides.
func (c *Client) NoDecision() Decision {
	c.undecided.Add(1)
	return undecidedAll(c.options.Undecided.admits(), 1).Results[0]
}

func (c *Client) Counts() Counts {
	return Counts{c.undecided.Load(), c.failovers.Load(), c.unsettled.Load()}
}

// Close waits for a few seconds at most, until settlements and reports have reached the nodes. Call it before the program ends.
// Calls that still wait for tokens are refused, whatever Options.Undecided says.
func (c *Client) Close() {
	c.closings.Add(1)
	c.lines.close()
	for _, target := range c.reports.targets() {
		c.report(target)
	}
	ends := time.Now().Add(settling)
	for _, node := range c.nodes {
		for node.expectsHolding() && time.Now().Before(ends) {
			time.Sleep(late)
		}
	}
	c.ending.wait()
	c.closings.Add(1) // for those that have begun to wait meanwhile
	c.lines.close()
	for _, node := range c.nodes {
		node.close()
		node.remote.close()
	}
	c.courier.drain()
}

// Timeout is the time for one decision.
func (c *Client) Timeout() time.Duration {
	return time.Duration(c.options.TimeoutMs) * time.Millisecond
}

func (c *Client) decide(ctx context.Context, asked *command, read func([]any) Decision, showsSlot bool) (Decision, error) {
	node, answer, own, err := c.askOwner(ctx, asked)
	if err != nil {
		return Decision{}, err
	}
	if answer == nil {
		return own.Results[0], nil
	}
	decision := read(answer).from(node, asked, 0)
	c.limits.note(asked.limit, decision, showsSlot)
	return decision, nil
}

// from completes the decision of one part of a command.
func (d Decision) from(n *node, asked *command, index int) Decision {
	if d.Decided = true; n != nil { // otherwise the client had no socket for a call that waits
		d.Node = n.address
	}
	if d.Reservation != "" && asked.parts != nil {
		d.admission = &admission{taking: asked.parts[index]}
	}
	return d
}

// askOwner returns the node and its answer. If none answers, it returns the client's own.
func (c *Client) askOwner(ctx context.Context, asked *command) (*node, []any, Decisions, error) {
	now := time.Now()
	var node *node
	var answer []any
	var err error
	if asked.wait > 0 {
		node, answer, err = c.askInTurn(ctx, asked)
		now, asked.wasClosed = time.Now(), asked.isClosing()
	} else {
		node, answer, err = c.askUnlessSilent(ctx, asked)
	}
	if answer != nil && c.routes != nil {
		c.routes.decided(asked.limit)
	}
	if answer != nil && asked.parts != nil {
		c.limits.noteTraits(asked.parts, answer)
		c.local.learn(asked.parts, answer)
	}
	if answer == nil && err == nil {
		if asked.lacksRoom && asked.attempts == nil && !asked.isCharge() && !asked.wasClosed && asked.waiter.local == nil {
			return nil, fullQueue(asked), Decisions{}, nil
		}
		return nil, nil, c.answerAlone(asked, now), nil
	}
	c.giveUp(asked, now, answer == nil && err == ctx.Err() && asked.isCharge())
	return node, answer, Decisions{}, err
}

// owner returns the node to ask first, or nil for any.
func (c *Client) owner(asked *command) *node {
	if c.routes == nil {
		return nil
	}
	return c.routes.owner(asked.limit, asked.key, time.Now())
}

func (c *Client) fetchRoute(choose func() *connection, n *node, limit string, patience time.Duration) {
	if routes := c.routes; routes != nil && !n.isFallback && routes.beginQuery(limit, n, time.Now()) {
		connection := choose()
		query := connection.send([]string{"CLIENT", "ROUTE", limit}, nil)
		go func() {
			switch reply := connection.await(context.Background(), query, patience).(type) {
			case silence, unsent:
			default:
				routes.learn(limit, n, reply)
			}
		}()
	}
}

// inOrder puts the key's owner first, and nodes that failed last, but for one request after leftAlone, which finds out how
// they are. One that waits would tell that too late.
func (c *Client) inOrder(owner *node, probes bool) []*node {
	now := time.Now()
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
	if probes && !ranks[0].failed.IsZero() {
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
		Source: answer[3].(string), Reservation: reservation, Reason: reason, Repeated: len(answer) > 8 && answer[8] == 1,
		WantsReport: len(answer) > 6 && (answer[6] == "report" || answer[6] == "first_byte")}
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
