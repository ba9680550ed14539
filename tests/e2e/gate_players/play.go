// Plays the steps of test_gate_traces.py, one a line, and prints what each has admitted and refused.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"brigade/internal/pool"
)

type checkout struct {
	gate   *pool.Queue
	ticket *pool.Ticket
}

func number(word string) int {
	value, _ := strconv.Atoi(word)
	return value
}

func main() {
	gates, visits, byName := map[string]*pool.Queue{}, map[string]*pool.Visit{}, map[string]checkout{}
	var all []checkout
	var awake []string
	now := time.Unix(0, 0)
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var woken []string
		words := strings.Fields(in.Text())
		switch name := words[1]; words[0] {
		case "gate":
			gates[name] = pool.NewQueue(number(words[2]), pool.Wait, number(words[3]))
		case "request":
			visits[name] = &pool.Visit{Customer: words[2], Rank: number(words[3]), HasBegun: words[4] == "1"}
		case "join":
			byName[name] = checkout{gates[words[3]], gates[words[3]].Join(visits[words[2]], func() { awake = append(awake, name) }, now)}
			all = append(all, byName[name])
		case "leave":
			byName[name].gate.Leave(byName[name].ticket)
		case "room":
			gates[name].RefuseLast()
		case "grow":
			gates[name].Grow(number(words[2]))
		case "time":
			passed, _ := time.ParseDuration(name + "s")
			now = time.Unix(0, 0).Add(passed)
			for _, one := range all {
				if !one.ticket.Until.IsZero() && !one.ticket.Until.After(now) {
					one.gate.Refuse(one.ticket)
				}
			}
		}
		for _, name := range awake {
			woken = append(woken, map[bool]string{true: "+", false: "-"}[byName[name].ticket.State == pool.Admitted]+name)
		}
		awake = nil
		fmt.Println(strings.Join(woken, " "))
	}
}
