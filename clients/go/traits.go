package brigade

import "time"

const (
	traitsTrusted = 10 * time.Second
	slowWindowMs  = 3_590_000 // an hour, less what a rate's rounding may lose
)

// traits is what the nodes tell of a limit in the reply to TERMS. The zero value stands for a limit that they have not told of.
type traits struct {
	kind          string        // rate, sliding, quota or none
	mode          string        // strict, regional or shared
	isSlow        bool          // its burst takes an hour or more to refill
	hold          time.Duration // 0: it has no slots
	freeOverdraft bool          // a cost above the estimate is not charged
	isBlocked     bool          // only keys with a plan or an override pass
}

// traitsOf reads one limit's part of an acquire's answer.
func traitsOf(fields []any) (told traits) {
	if len(fields) <= 10 {
		return told
	}
	if each, _ := fields[10].([]any); len(each) >= 6 {
		window, _ := each[2].(int)
		hold, _ := each[3].(int)
		told = traits{isSlow: window >= slowWindowMs, hold: time.Duration(hold) * time.Millisecond,
			freeOverdraft: each[4] == 0, isBlocked: each[5] == 1}
		told.kind, _ = each[0].(string)
		told.mode, _ = each[1].(string)
	}
	return told
}

func (t traits) isKnown() bool {
	return t.kind != ""
}

// refunds is whether a middleware must be able to take a request back: from a quota if it fails, and from any limit that refills
// slowly if something later may refuse it. A regional quota's reservation would send every request to its owner.
func (f limitFacts) refunds(mayBeRefused bool) bool {
	switch f.kind {
	case "":
		return true
	case "quota":
		return mayBeRefused || f.mode != "regional"
	case "sliding":
		return mayBeRefused
	default: // the plans of a blocked limit may have any window
		return mayBeRefused && (f.isSlow || f.isBlocked || f.hasSlowKeys)
	}
}

// refundsByReport is whether BRIGADE.USED takes back what was not reserved.
func (t traits) refundsByReport() bool {
	return t.kind == "quota" && t.mode == "strict"
}
