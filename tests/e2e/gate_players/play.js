'use strict';
// Plays the steps of test_gate_traces.py, one a line, and prints what each has admitted and refused.
const {readFileSync} = require('node:fs');
const {PoolQueue, Visit} = require('../../../clients/node/src/pool_queue');

const [gates, visits, tickets, woken] = [new Map(), new Map(), new Map(), []];
let now = 0;
const steps = {
  gate: (name, places, most) => gates.set(name, new PoolQueue(Number(places), undefined, Number(most))),
  request: (name, customer, rank, begun) => visits.set(name, new Visit(customer, Number(rank), begun === '1')),
  join: (name, visit, gate) => tickets.set(name, gates.get(gate).join(visits.get(visit), () => woken.push(name), now)),
  leave: (name) => tickets.get(name).queue.leave(tickets.get(name)),
  room: (gate) => gates.get(gate).refuseLast(),
  grow: (gate, places) => gates.get(gate).grow(Number(places)),
  time(seconds) {
    now = 1000 * seconds;
    for (const ticket of tickets.values()) if (ticket.until <= now) ticket.queue.refuse(ticket);
  },
};
for (const line of readFileSync(0, 'utf8').trim().split('\n')) {
  const [step, ...words] = line.split(' ');
  steps[step](...words);
  console.log(woken.splice(0).map((name) => (tickets.get(name).state === 'admitted' ? '+' : '-') + name).join(' '));
}
