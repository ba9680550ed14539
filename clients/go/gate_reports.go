package brigade

import (
	"context"
	"strconv"
	"time"

	"brigade/internal/pool"
)

const (
	gatePause = time.Second // after a report that got no terms
	lastRank  = 1000
)

// gateTerms come with the answer to BRIGADE.GATE.
type gateTerms struct {
	limit    string
	isShadow bool
	wait     time.Duration
	ranks    []any // each class, and then its rank
}

func (t gateTerms) rankOf(priority string) int {
	if priority == "" {
		return 0
	}
	for i := 0; i+1 < len(t.ranks); i += 2 {
		if t.ranks[i] == priority {
			return t.ranks[i+1].(int)
		}
	}
	return lastRank
}

// gateNews is what has happened at a gate since its last report.
type gateNews struct {
	isDue            bool
	entered, refused int
	waited           time.Duration
}

// gateReports tells the node what has happened at a gate, and keeps the terms of its answer. The mutex `gates` guards it.
type gateReports struct {
	client      *Client
	name, limit string
	terms       gateTerms
	news        gateNews
	isReporting bool
}

func newGateReports(client *Client, name, limit string) gateReports {
	return gateReports{client: client, name: name, limit: limit, terms: gateTerms{limit: limit, wait: pool.Wait}}
}

func (r *gateReports) count(isRefused bool, waited time.Duration) {
	if r.news.waited += waited; isRefused {
		r.news.refused++
	} else {
		r.news.entered++
	}
	r.schedule()
}

func (r *gateReports) schedule() {
	if r.news.isDue = true; !r.isReporting {
		r.isReporting = true
		time.AfterFunc(collecting, r.report)
	}
}

func (r *gateReports) report() {
	gates.Lock()
	news := r.news
	r.news = gateNews{}
	gates.Unlock()
	words := []string{"BRIGADE.GATE", r.name, strconv.Itoa(news.entered), strconv.Itoa(news.refused),
		strconv.FormatInt(news.waited.Microseconds(), 10), r.limit}
	nodes := r.client.reportedTo(r.client.inOrder(nil, false)[0].address)
	_, answer, _ := r.client.ask(context.Background(), nodes, &command{words: words, timeout: settling, once: true, isReport: true})
	if len(answer) < 4 {
		time.Sleep(gatePause)
	}
	gates.Lock()
	defer gates.Unlock()
	if len(answer) >= 4 {
		r.terms = gateTerms{answer[0].(string), answer[1] == 1, time.Duration(answer[2].(int)) * time.Millisecond, answer[3].([]any)}
	}
	if r.isReporting = false; r.news.isDue {
		r.schedule()
	}
}
