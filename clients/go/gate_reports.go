package brigade

import (
	"context"
	"sort"
	"strconv"
	"time"

	"brigade/internal/pool"
)

const (
	gatePause     = time.Second // after a report that got no terms
	lastRank      = 1000
	customersTold = 64   // in one report
	customersKept = 1024 // until the next report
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
	customers        refusedCustomers
}

// refusedCustomers counts each one's refusals.
type refusedCustomers map[string]int

// add takes one from every count if there is no room, so that a flooder is found among any number of others (Misra and Gries).
func (c refusedCustomers) add(customer string) {
	if len(customer) > pool.CustomerMax {
		customer = customer[:pool.CustomerMax]
	}
	if c[customer] > 0 || len(c) < customersKept {
		c[customer]++
		return
	}
	for other := range c {
		if c[other]--; c[other] == 0 {
			delete(c, other)
		}
	}
}

// words end a report.
func (c refusedCustomers) words() []string {
	var most []string
	for customer := range c {
		if customer != "" {
			most = append(most, customer)
		}
	}
	if len(most) == 0 {
		return nil
	}
	sort.Slice(most, func(a, b int) bool { return c[most[a]] > c[most[b]] })
	words := []string{"@REFUSED"}
	for i := 0; i < len(most) && i < customersTold; i++ {
		words = append(words, most[i], strconv.Itoa(c[most[i]]))
	}
	return words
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

func (r *gateReports) count(isRefused bool, customer string, waited time.Duration) {
	if r.news.waited += waited; isRefused {
		if r.news.refused++; r.news.customers == nil {
			r.news.customers = refusedCustomers{}
		}
		r.news.customers.add(customer)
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
	words = append(words, news.customers.words()...)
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
