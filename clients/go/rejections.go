package brigade

import "time"

// rejections tells the caller's mistake from a node whose users or limits are out of date. It has the nodes that have rejected one
// request, and with an empty failure those that are dead.
type rejections map[*node]failure

// note returns whether it is a rejection that another node may overrule.
func (r rejections) note(n *node, told any) bool {
	if silent, _ := told.(silence); silent.closed && !silent.sent && r[n] == "" {
		r[n] = ""
	}
	wrong, _ := told.(failure)
	if !wrong.mayBeOutdated() {
		return false
	}
	r[n] = wrong
	n.noteTrouble(told)
	return true
}

// overrule is for when a node has answered: those that rejected the request are asked last for a while. It returns their number.
func (r rejections) overrule() (count int64) {
	for n, wrong := range r {
		if wrong != "" {
			n.setFailed(time.Now().Add(leftAlone))
			count++
		}
	}
	return count
}

// mistake takes two of the listed nodes, or the only one that lives. Sorted by text, a wrong token comes last: any other error shows
// that the token is right.
func (r rejections) mistake(listed int) error {
	first, count := failure(""), 0
	for _, wrong := range r {
		if wrong != "" {
			if count++; first == "" || wrong < first {
				first = wrong
			}
		}
	}
	if count > 1 || count == 1 && len(r) >= listed {
		return newRequestError(first)
	}
	return nil
}
