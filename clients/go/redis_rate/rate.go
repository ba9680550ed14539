// Package redis_rate has the functions of github.com/go-redis/redis_rate with Brigade behind them: change the import, and hand
// NewLimiter a Brigade client. Nothing has to be declared.
package redis_rate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"brigade"
	"brigade/internal/store"
)

// Limit is a bucket of Burst tokens for each key, and Rate more in each Period.
type Limit struct {
	Rate   int
	Burst  int
	Period time.Duration
}

func (l Limit) String() string {
	return fmt.Sprintf("%d req/%s (burst %d)", l.Rate, l.Period, l.Burst)
}

func (l Limit) IsZero() bool { return l == Limit{} }

func PerSecond(rate int) Limit { return Limit{rate, rate, time.Second} }
func PerMinute(rate int) Limit { return Limit{rate, rate, time.Minute} }
func PerHour(rate int) Limit   { return Limit{rate, rate, time.Hour} }

type Result struct {
	Limit      Limit
	Allowed    int
	Remaining  int
	RetryAfter time.Duration // -1: allowed, or it never can be
	ResetAfter time.Duration // until the bucket is full again
}

type Limiter struct {
	client *brigade.Client
}

func NewLimiter(client *brigade.Client) *Limiter { return &Limiter{client} }

func (l Limiter) Allow(ctx context.Context, key string, limit Limit) (*Result, error) {
	return l.AllowN(ctx, key, limit, 1)
}

func (l Limiter) AllowN(ctx context.Context, key string, limit Limit, n int) (*Result, error) {
	result := &Result{Limit: limit, RetryAfter: -1}
	if limit.Burst < 1 {
		return result, nil
	}
	if limit.Period <= 0 || limit.Rate < 0 {
		return nil, fmt.Errorf("expected a period above 0 and a rate of at least 0: %s", limit)
	}
	quota := newQuota(limit)
	fits, quantity := n <= limit.Burst, 0 // what can never fit only asks how much is left
	if fits {
		quantity = quota.quantity(n)
	}
	decision, err := l.client.Throttle(store.Marked(ctx), "rate:"+key, quota.tokens-1, quota.count, quota.period, quantity)
	if err != nil {
		return nil, err
	}
	result.Remaining = decision.Remaining * quota.unit
	if decision.Admitted && fits {
		result.Allowed = n
	}
	if decision.RetryAfterMs >= 0 && limit.Rate > 0 {
		result.RetryAfter = quota.wait(decision.RetryAfterMs, quantity-decision.Remaining)
	}
	if decision.Decided {
		result.ResetAfter = quota.wait(decision.ResetAfterMs, quota.tokens-decision.Remaining)
	}
	return result, nil
}

// AllowAtMost takes what is left, up to n.
func (l Limiter) AllowAtMost(ctx context.Context, key string, limit Limit, n int) (*Result, error) {
	if n > limit.Burst {
		n = limit.Burst
	} else if n < 0 {
		n = 0
	}
	for { // n falls with each try: others may take tokens in between
		result, err := l.AllowN(ctx, key, limit, n)
		if err != nil || result.Allowed > 0 || n <= 1 || result.Remaining >= n {
			return result, err
		}
		if n = result.Remaining; n < 1 {
			n = 1 // when will the next one be there?
		}
	}
}

func (l *Limiter) Reset(context.Context, string) error {
	return errors.New("brigade: a key cannot be reset")
}
