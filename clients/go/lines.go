package brigade

import (
	"container/list"
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"
)

// A client's waiting calls stand in one line for the same limits, keys and classes (protocol 16.4). Only the first few of a line are
// sent, so that a batch does not stand before other processes. The rest are held. The node at which the first ones wait is told of
// them, counts them, and refuses those that cannot wait.

const (
	width  = 4  // calls that a line sends while its limits have no tokens to spare
	widest = 32 // otherwise; once a client has sent so many, each line sends one
)

// place is a call in its line.
type place struct {
	words   func() []string
	changed signal
	line    *line
	entry   *list.Element
	isSent  bool    // it may ask the nodes
	hold    *errand // that has told a node of it
}

func (p *place) heldAnswer() any {
	if p.hold == nil {
		return nil
	}
	return p.hold.answer
}

// tell also withdraws what another node was told.
func (p *place) tell(w *wire) {
	if p.hold != nil {
		p.hold.wire.cancel(p.hold)
	}
	if w != nil && !w.leaves && p.heldAnswer() == nil {
		hold := &errand{words: p.words, changed: p.changed, isQueued: p.hold != nil && p.hold.isQueued}
		w.send(hold)
		p.hold = hold
	}
}

type line struct {
	name       string
	isTenant   bool // it shares its limits without a key
	width      int
	sent, held list.List // of *place
	node       *node     // that was asked last
	wire       *wire     // on which a call was queued last
	aloneUntil time.Time // its calls take turns at the local rate
}

func (l *line) follow(w *wire) {
	l.aloneUntil = time.Time{}
	w.channel.node.setFailed(time.Time{})
	for entry := l.held.Front(); entry != nil && w != l.wire; entry = entry.Next() {
		entry.Value.(*place).tell(w)
	}
	l.wire = w
}

// noteSpare lets a tenant that lacks only shared tokens send one call, so tenants take turns.
func (l *line) noteSpare(parts []taking, answer []any) {
	least, lacksOwn := float64(widest), false
	for i, one := range resultsOf(answer) {
		if cost, _ := strconv.ParseFloat(parts[i].cost, 64); cost > 0 {
			spare := float64(answer[0].(int)*one.([]any)[1].(int)) / cost
			least, lacksOwn = math.Min(least, spare), lacksOwn || spare < 1 && parts[i].key != ""
		}
	}
	if l.width = int(math.Max(width, least)); l.isTenant && least < 1 && !lacksOwn {
		l.width = 1
	}
}

// lines needs its mutex, except in close.
type lines struct {
	mutex    sync.Mutex
	byName   map[string]*line
	channels map[*node]*channel
	sent     int
}

func (all *lines) open(nodes []*node) {
	all.byName, all.channels = map[string]*line{}, map[*node]*channel{}
	for _, n := range nodes {
		all.channels[n] = &channel{mutex: &all.mutex, node: n, wires: map[*wire]bool{}}
	}
}

func (all *lines) join(p *place, parts []taking) {
	name, kinds := "", map[bool]bool{}
	for _, part := range parts {
		name, kinds[part.key != ""] = name+fmt.Sprintf("%q%q%q", part.limit, part.key, part.priority), true
	}
	if p.line = all.byName[name]; p.line == nil {
		p.line = &line{name: name, isTenant: len(kinds) > 1, width: width}
		if all.byName[name] = p.line; p.line.isTenant {
			p.line.width = 1
		}
	}
	p.entry = p.line.held.PushBack(p)
	if all.advance(p.line); !p.isSent {
		p.tell(p.line.wire)
	}
}

// release lets it ask the nodes, also out of its turn.
func (all *lines) release(p *place) {
	if !p.isSent {
		p.entry, p.isSent = p.line.sent.PushBack(p.line.held.Remove(p.entry)), true
		all.sent++
		p.tell(nil)
		p.changed.raise()
	}
}

func (all *lines) leave(p *place) {
	all.release(p)
	p.line.sent.Remove(p.entry)
	all.sent--
	if all.advance(p.line); p.line.sent.Len() == 0 {
		delete(all.byName, p.line.name)
	} else if !p.line.aloneUntil.IsZero() {
		p.line.sent.Front().Value.(*place).changed.raise()
	}
}

func (all *lines) advance(l *line) {
	for l.held.Len() > 0 && (l.sent.Len() == 0 || l.sent.Len() < l.width && all.sent < widest) {
		all.release(l.held.Front().Value.(*place))
	}
}

// close wakes the calls that were sent. Each that leaves releases the next.
func (all *lines) close() {
	all.mutex.Lock()
	defer all.mutex.Unlock()
	for _, l := range all.byName {
		for entry := l.sent.Front(); entry != nil; entry = entry.Next() {
			entry.Value.(*place).changed.raise()
		}
	}
	for _, c := range all.channels {
		c.close()
	}
}
