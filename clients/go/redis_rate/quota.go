package redis_rate

import (
	"math"
	"time"
)

const (
	// The largest burst, count or quantity of CL.THROTTLE, and its longest period in seconds; less where an int has 32 bits.
	is64      = math.MaxInt >> 62
	tokensMax = is64*(1<<60/1_000_000-2) + (1-is64)*math.MaxInt32
	periodMax = is64*(100*366*86_400) + (1-is64)*math.MaxInt32

	// A node refills slightly slower than declared, in case its clock runs fast, and adds that to the waits that it tells.
	clockAllowance = 1.003
	clockStepMs    = 0.125
)

// quota is a Limit in the whole numbers that CL.THROTTLE accepts: a bucket of tokens, and count more in period seconds.
type quota struct {
	tokens, count, period int
	unit                  int // events that one token stands for: 1, unless Burst is above tokensMax
}

// newQuota requires Burst >= 1, Rate >= 0 and Period > 0. What it has to round, it rounds to the slower rate.
func newQuota(limit Limit) quota {
	unit := (limit.Burst-1)/tokensMax + 1
	q := quota{tokens: limit.Burst / unit, count: 1, period: periodMax, unit: unit}
	if limit.Rate == 0 {
		return q
	}
	count, period := float64(limit.Rate)/float64(unit), limit.Period
	// 2 in 0.25 s is 200 in 25 s.
	for (period%time.Second != 0 || count < 1) && count*10 <= tokensMax && period.Seconds()*10 <= periodMax {
		count, period = count*10, period*10
	}
	seconds := math.Ceil(period.Seconds())
	if excess := math.Max(seconds/periodMax, count/tokensMax); excess > 1 {
		count, seconds = count/excess, math.Ceil(seconds/excess)
	}
	q.count, q.period = int(math.Max(1, math.Min(count, tokensMax))), int(math.Min(seconds, periodMax))
	return q
}

// quantity is n events in whole tokens, rounded up. It requires n <= Burst.
func (q quota) quantity(n int) int {
	if n <= 0 {
		return n
	}
	return min((n-1)/q.unit+1, q.tokens)
}

// wait is the time for the missing tokens. A node rounds it up to whole seconds, which is far too long for a short period.
func (q quota) wait(toldMs, missing int) time.Duration {
	ms := float64(toldMs)
	if computed := 1000*float64(missing)*float64(q.period)/float64(q.count)*clockAllowance + clockStepMs; computed > ms-1000 {
		ms = math.Min(ms, computed)
	}
	if ns := math.Ceil(ms * float64(time.Millisecond)); ns < math.MaxInt64 {
		return time.Duration(ns)
	}
	return math.MaxInt64
}
