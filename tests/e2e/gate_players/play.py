"""Plays the steps of test_gate_traces.py, one a line, and prints what each has admitted and refused."""

import sys

from brigade._pool_queue import PoolQueue, State, Visit

gates, visits, tickets, woken, now = {}, {}, {}, [], 0.0
for line in sys.stdin:
    match line.split():
        case ["gate", name, places, most]:
            gates[name] = PoolQueue(int(places), waiters_max=int(most))
        case ["request", name, customer, rank, begun]:
            visits[name] = Visit(customer, int(rank), begun == "1")
        case ["join", name, visit, gate]:
            tickets[name] = gates[gate].join(visits[visit], lambda name=name: woken.append(name), now)
        case ["leave", name]:
            tickets[name].queue.leave(tickets[name])
        case ["room", gate]:
            gates[gate].refuse_last()
        case ["grow", gate, places]:
            gates[gate].grow(int(places))
        case ["time", seconds]:
            now = float(seconds)
            for ticket in tickets.values():
                if ticket.until <= now:
                    ticket.queue.refuse(ticket)
    print(*(("+" if tickets[name].state is State.ADMITTED else "-") + name for name in woken))
    woken.clear()
