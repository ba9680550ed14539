package brigade

import (
	"container/list"
	"crypto/rand"
	"encoding/hex"
	"sort"
	"strconv"
	"sync/atomic"
	"time"

	"brigade/internal/timing"
)

// What the nodes must still be told: the final cost of undecided calls, and settlements that failed. It does no I/O.

const (
	kept      = 10 * time.Minute // after which a bill is final
	awaited   = 2 * time.Second  // a report waits so long for the late answer, which may make it needless
	claimed   = time.Second      // in which the caller may hold a call that was just let in, or take it back
	repeated  = time.Second      // after which a command that failed is sent again
	noQuota   = time.Second      // for so long, the answer `no_quota` stands for later calls, too
	waitsMax  = 3                // responses of a serverless function that one job may hold up
	bytesMax  = 32 << 20
	jobBytes  = 512 // besides a key, an id or a reservation
	reporting = "BRIGADE.USED"
)

// taking is what an acquire asks of one limit, in a command's words.
type taking struct {
	limit, key, cost, id, priority string
	reserve, charge                bool
	refundable                     bool // a middleware may take it back in full
}

// attempt is an acquire as it is sent to one node. Its random name is its CALL, and its SLOT if namesSlot.
type attempt struct {
	parts     []taking
	name      string
	sent      time.Time
	namesSlot bool
	arrival   *Arrival    // nil: it tells none
	answer    any         // nil: it may still come
	calls     []*job      // one for each part, once nobody waits for the answer
	isServed  atomic.Bool // the program goes on with the call if no node decides
}

func newName() string {
	var bytes [12]byte
	_, _ = rand.Read(bytes[:])
	return hex.EncodeToString(bytes[:])
}

// job is a settlement with its command, or a call: one limit's part of an attempt.
type job struct {
	name       string
	since, due time.Time
	size       int
	isUnderWay bool
	copies     int   // that may have arrived
	waits      int   // responses that it has held up
	rejectedBy *node // it may be out of date

	command []string
	isGuess bool // there may be nothing to settle

	attempt        *attempt
	index          int
	limit, cost    string
	outcome        Outcome
	served, isHeld bool
	hasSucceeded   bool          // its response has begun without an error, so no refund follows
	costSoFar      func() string // nil: nobody has said that it runs
	awaitedUntil   time.Time
	claimedUntil   time.Time // zero: it has ended
}

func (j *job) isDue(now time.Time) bool {
	return !j.isUnderWay && !j.due.After(now)
}

func (j *job) runsReserved() bool {
	return j.isHeld && j.costSoFar != nil && j.attempt.parts[j.index].reserve
}

func (j *job) reservation() string {
	answer, _ := j.attempt.answer.([]any)
	if len(answer) <= 4 || answer[0] != 1 && !j.attempt.parts[j.index].charge {
		return ""
	}
	if each, several := answer[4].([]any); several {
		answer = each[j.index].([]any)
	}
	reservation, _ := answer[4].(string)
	return reservation
}

func (b *backlog) dueAfter(j *job, now time.Time) time.Time {
	words := j.words(now)
	part := j.attempt.parts[j.index]
	needsEnd := part.reserve || part.refundable && !j.hasSucceeded || words != nil && words[0] != reporting // a fixed cost does not
	if j.isHeld && needsEnd {
		return j.since.Add(b.held)
	} else if j.attempt.answer == nil {
		return j.awaitedUntil
	} else if j.claimedUntil.After(now) {
		return j.claimedUntil
	}
	return now
}

// words returns nil if there is nothing to tell.
func (j *job) words(now time.Time) []string {
	if j.attempt == nil {
		return j.command
	}
	part, used := j.attempt.parts[j.index], j.cost
	stands := j.served && (part.reserve || j.cost != "0") // a fixed cost can only be taken back in full
	if stands && !part.reserve {
		used = part.cost
	}
	answer, _ := j.attempt.answer.([]any)
	isTaken := len(answer) > 4 && (answer[0] == 1 || part.charge)
	// An id's reservation may be that of a repeat, too.
	if reservation := j.reservation(); reservation != "" && (j.served || part.id == "") {
		return []string{"BRIGADE.SETTLE", reservation, j.cost, "OUTCOME", string(j.outcome)}
	}
	wrong, failed := j.attempt.answer.(failure)
	isUncharged := answer != nil && !isTaken || failed && wrong.code() != "UNCERTAIN"
	if isTaken && stands || used == "0" && (isUncharged || part.cost == "0") {
		return nil
	}
	age := strconv.FormatInt(now.Sub(j.since).Milliseconds(), 10)
	words := []string{reporting, part.limit, used, "CALL", j.attempt.name, "AGE", age, "COST", part.cost}
	if part.key != "" {
		words = append(words, "KEY", part.key)
	}
	if part.id != "" {
		words = append(words, "ID", part.id)
	}
	if isUncharged && j.copies == 0 {
		words = append(words, "UNCHARGED")
	}
	return words
}

type backlog struct {
	limits  *limits
	held    time.Duration // after which a call that nobody has begun or ended counts at its estimate
	order   list.List     // of *job
	byName  map[string]*list.Element
	bytes   int
	noQuota map[string]time.Time // when each limit last said so
	dropped []string             // why jobs were given up, for the caller to count and log
}

func newBacklog(known *limits) *backlog {
	return &backlog{limits: known, held: timing.Held, byName: map[string]*list.Element{}, noQuota: map[string]time.Time{}}
}

func (b *backlog) settle(words []string, mayBeRepeat bool, now time.Time) {
	j := &job{name: newName(), since: now, size: jobBytes + len(words[1]), command: words}
	if mayBeRepeat {
		j.copies++
	}
	b.add(j, now)
}

// giveUp returns the names of the calls, for hold and end.
func (b *backlog) giveUp(a *attempt, now time.Time, served bool) (names []string) {
	for i, part := range a.parts {
		call := newCall(a, i, now)
		if served {
			call.served, call.isHeld, call.cost, call.claimedUntil = true, part.reserve, part.cost, now.Add(claimed)
		}
		a.calls, names = append(a.calls, call), append(names, call.name)
		b.add(call, b.dueAfter(call, now))
	}
	return names
}

func newCall(a *attempt, index int, now time.Time) *job {
	part := a.parts[index]
	return &job{name: a.name + "/" + strconv.Itoa(index), since: a.sent, size: jobBytes + len(part.key) + len(part.id),
		attempt: a, index: index, limit: part.limit, cost: "0", outcome: Ignore, awaitedUntil: now.Add(awaited)}
}

// hear takes an answer that nobody waits for, or a silence if it is lost.
func (b *backlog) hear(a *attempt, answer any, now time.Time) {
	a.answer = answer
	if _, lost := answer.(silence); lost && a.namesSlot {
		for _, part := range a.parts {
			b.add(&job{name: newName(), since: now, size: jobBytes + len(part.key), isGuess: true,
				command: []string{"BRIGADE.SETTLE", "SLOT", a.name, part.limit, part.key}}, now)
		}
	}
	for _, call := range a.calls {
		// A second report would add to a plain quota's error.
		if words := call.words(now); call.copies == 0 || words != nil && words[0] != reporting {
			b.add(call, b.dueAfter(call, now))
		}
	}
}

// replace: another attempt serves its call, and must not wait for a slot that this one holds.
func (b *backlog) replace(a *attempt, now time.Time) {
	a.isServed.Store(false)
	if b.giveUp(a, now, false); a.answer == nil {
		b.hear(a, silence{sent: true}, now)
	}
}

// hold notes that the call runs until end.
func (b *backlog) hold(name string, costSoFar func() string, now time.Time) {
	if call := b.find(name); call != nil && call.copies == 0 {
		call.isHeld, call.costSoFar = true, costSoFar
		call.due = b.dueAfter(call, now)
	}
}

// succeed lets the report of a fixed cost go while its response still streams.
func (b *backlog) succeed(name string, now time.Time) {
	if call := b.find(name); call != nil && call.isHeld {
		call.hasSucceeded = true
		call.due = b.dueAfter(call, now)
	}
}

// end keeps the estimate if cost is empty.
func (b *backlog) end(name, cost string, outcome Outcome, now time.Time) {
	if call := b.find(name); call != nil && (call.isHeld || !call.claimedUntil.IsZero() && call.copies == 0) {
		call.claimedUntil = time.Time{}
		if call.isHeld, call.outcome = false, outcome; cost != "" {
			call.cost = cost
		}
		call.due = b.dueAfter(call, now)
	}
}

func (b *backlog) endAll(now time.Time) {
	for name := range b.byName {
		cost := ""
		if j := b.find(name); j.runsReserved() {
			cost = j.costSoFar()
		}
		b.end(name, cost, Ignore, now)
	}
}

// carryOn is for a call that runs for longer than a node takes its report. It calls the attempt off, and the call goes on as one
// that begins now, and that no node has got.
func (b *backlog) carryOn(j *job, now time.Time) {
	old := newCall(j.attempt, j.index, now)
	if old.name = newName(); j.attempt.calls != nil {
		j.attempt.calls[j.index] = old
	}
	j.attempt, j.index, j.since = unsentAttempt(j.attempt.parts[j.index:j.index+1], now), 0, now
	j.due = b.dueAfter(j, now)
	b.add(old, now)
}

// urgent returns those that a response should wait for: their calls have ended, and few responses have waited for them.
func (b *backlog) urgent() (found []*job) {
	for at := b.order.Front(); at != nil; at = at.Next() {
		if j := at.Value.(*job); j.waits < waitsMax && (j.claimedUntil.IsZero() || j.copies > 0) {
			j.waits++
			found = append(found, j)
		}
	}
	return found
}

// hurry makes them due, and returns whether any is left. Unless it awaits late answers, they count as lost.
func (b *backlog) hurry(jobs []*job, now time.Time, awaits bool) (isLeft bool) {
	for _, j := range jobs {
		if b.find(j.name) == nil || b.words(j, now) == nil {
			continue
		}
		if isLeft = true; j.attempt == nil || j.attempt.answer != nil {
			j.due = now
		} else if !awaits {
			b.hear(j.attempt, silence{sent: true}, now)
		}
	}
	return isLeft
}

// due also forgets those that are needless or too old.
func (b *backlog) due(now time.Time, most int) (found []*job) {
	for at := b.order.Front(); at != nil && len(found) < most; {
		j := at.Value.(*job)
		if at = at.Next(); !j.isDue(now) {
			continue
		}
		if j.runsReserved() {
			b.carryOn(j, now)
		} else if now.Sub(j.since) < kept && b.words(j, now) != nil {
			found = append(found, j)
		} else {
			b.drop(j, "no node took it in ten minutes", now)
		}
	}
	return found
}

// take returns the command to send, or nil. A command needs a call of answered.
func (b *backlog) take(j *job, now time.Time) []string {
	words := b.words(j, now)
	if words == nil || !j.isDue(now) {
		return nil
	}
	j.isUnderWay, j.isHeld = true, false
	j.copies++
	return words
}

// answered returns false if the job must be repeated.
func (b *backlog) answered(j *job, answer any, now time.Time, n *node, hasOthers bool) bool {
	wrong, _ := answer.(failure)
	code := wrong.code()
	isFinal := code != "UNAVAILABLE" && code != "UNCERTAIN" && code != "TRYAGAIN"
	switch answer.(type) {
	case silence, unsent:
		isFinal = false
	case string:
		if delete(b.noQuota, j.limit); answer == "no_quota" {
			b.noQuota[j.limit] = now
		}
	}
	pause := repeated
	if code == "UNAVAILABLE" {
		j.copies--
	} else if hasOthers && wrong.mayBeOutdated() && (j.rejectedBy == nil || j.rejectedBy == n) { // another node may overrule it
		j.copies--
		j.rejectedBy, isFinal, pause = n, false, 0
	}
	switch {
	case !j.isUnderWay || b.find(j.name) == nil: // its late answer has come meanwhile, or it was dropped
	case !isFinal:
		b.add(j, now.Add(pause))
	case code == "" || wrong.findsNothing() && (j.copies > 1 || j.attempt != nil && !j.served): // a node frees what is withdrawn
		b.remove(j)
	default:
		b.drop(j, string(wrong), now)
	}
	return isFinal
}

func (b *backlog) dropAll(now time.Time) {
	for name := range b.byName {
		b.drop(b.find(name), "the client was closed", now)
	}
}

func (b *backlog) find(name string) *job {
	if at := b.byName[name]; at != nil {
		return at.Value.(*job)
	}
	return nil
}

func (b *backlog) words(j *job, now time.Time) []string {
	words := j.words(now)
	if words != nil && words[0] == reporting && j.since.Before(b.noQuota[j.limit].Add(noQuota)) {
		return nil
	}
	return words
}

func (b *backlog) add(j *job, due time.Time) {
	b.remove(j)
	b.byName[j.name], j.due, j.isUnderWay = b.order.PushBack(j), due, false
	if b.bytes += j.size; b.bytes > bytesMax {
		b.makeRoom(due)
	}
}

// makeRoom drops a tenth: first calls of limits without a quota, last of strict ones and settlements, else of the limit that has most.
func (b *backlog) makeRoom(now time.Time) {
	var jobs []*job
	ranks := map[string]int{}
	for at := b.order.Front(); at != nil; at = at.Next() {
		j := at.Value.(*job)
		jobs = append(jobs, j)
		ranks[j.limit] += j.size
	}
	for limit := range ranks {
		if limit == "" || b.limits.of(limit).source == "strict" {
			ranks[limit] -= 2 * bytesMax
		}
	}
	for limit := range b.noQuota {
		ranks[limit] = 2 * bytesMax
	}
	sort.SliceStable(jobs, func(i, j int) bool { return ranks[jobs[i].limit] > ranks[jobs[j].limit] })
	for ; b.bytes > bytesMax/10*9; jobs = jobs[1:] {
		b.drop(jobs[0], "the backlog is full", now)
	}
}

func (b *backlog) drop(j *job, why string, now time.Time) {
	b.remove(j)
	j.isHeld = false // end will not find it, and its late answer may bring it back
	_, hasNoQuota := b.noQuota[j.limit]
	if words := j.words(now); words != nil && !j.isGuess && !(words[0] == reporting && hasNoQuota) {
		b.dropped = append(b.dropped, why)
	}
}

func (b *backlog) remove(j *job) {
	if at := b.byName[j.name]; at != nil {
		b.order.Remove(at)
		delete(b.byName, j.name)
		b.bytes -= j.size
	}
}
