# The order at a gate (protocol 16.8). After a step's colon stands what it admits (+) and refuses (-). The gate `db` has one place, and
# room for four waiters. A request of the class `low` comes after the others, and `job` is work that is no request.
#   ann1        the customer ann's first request asks for a place; ann1b and ann1c are its further checkouts
#   ann1@cache  the same at a second gate, which is like the first
#   leave ann1  it gives back its place, or gives up
#   time 3      so many seconds have passed since the start
#   room        a thread is needed
#   grow db 1   the pool has one more connection
the oldest comes first:
  [ann1: +ann1, bob1, cy1, leave ann1: +bob1, leave bob1: +cy1, leave cy1, di1: +di1]
the higher class comes first:
  [ann1: +ann1, bob1 low, cy1, leave ann1: +cy1, leave cy1: +bob1]
the customer who has least comes first:
  [ann1: +ann1, bob1, bob2, cy1, leave ann1: +cy1, leave cy1: +bob1]
a place counts for its customer:
  [gate db 2 4, ann1: +ann1, bob1: +bob1, ann2, cy1, leave bob1: +cy1]
the class outweighs the customer:
  [ann1: +ann1, bob1 low, cy1, cy2, leave ann1: +cy1, leave cy1: +cy2]
begun work waits for its turn, and no longer, whatever its class:
  [ann1 low: +ann1, bob1, leave ann1: +bob1, cy1, ann1b, di1, leave bob1: +cy1, leave cy1: +ann1b, leave ann1b: +di1]
a recent request keeps the lead of its class, and of a light customer:
  [ann1: +ann1, bob1, leave ann1: +bob1, cy1 low, ann1b, leave bob1: +ann1b, di1, di2, bob1b, leave ann1b: +bob1b]
a request that is not recent does not:
  [ann1: +ann1, bob1, leave ann1: +bob1, time 3, cy1 low, ann1b, leave bob1: +cy1]
new requests get every other place behind a backlog of jobs:
  [ann1: +ann1, job1, job2, bob1, cy1, leave ann1: +job1, leave job1: +bob1, leave bob1: +job2, leave job2: +cy1]
and behind parallel queries:
  [ann1: +ann1, bob1, bob1b, bob1c, leave ann1: +bob1, cy1, leave bob1: +bob1b, leave bob1b: +cy1]
a higher class takes the turn of a lower one:
  [ann1: +ann1, bob1 low, job1, cy1, leave ann1: +cy1, leave cy1: +bob1, leave bob1: +job1]
a request that holds a place goes first, once:
  [gate db 2 4, ann1: +ann1, bob1: +bob1, cy1, ann1b, ann1c, leave bob1: +ann1b, leave ann1b: +cy1, leave cy1: +ann1c]
a request's other checkouts go on once it has begun:
  [ann1: +ann1, bob1, bob1b, time 1, leave ann1: +bob1, cy1, time 3.5, leave bob1: +bob1b]
work that has begun at another gate is not refused:
  [ann1: +ann1, bob1, cy1, cy1b@cache: +cy1b, time 10: -bob1, leave ann1: +cy1]
work that is no request is never refused:
  [ann1: +ann1, bob1, job1, room: -bob1, room, time 100, cy1, leave ann1: +job1]
a request may wait three seconds:
  [ann1: +ann1, bob1, time 2.75, time 3: -bob1]
a queue that keeps pace may stand:
  [ann1: +ann1, bob1, time 1.5, cy1, leave ann1: +bob1, time 3, di1, leave bob1: +cy1, time 3.5, ed1, time 5, leave cy1: +di1, time 6.25, time 6.5: -ed1]
a queue that does not keep pace lets newcomers wait one second:
  [ann1: +ann1, bob1, time 2, cy1, di1, leave ann1: +bob1, time 3.5, ed1, time 4.25, time 4.5: -ed1]
so does a refusal, for three seconds:
  [ann1: +ann1, bob1, room: -bob1, time 1, cy1, time 1.75, time 2: -cy1, time 4, di1, time 6.75, time 7: -di1]
newcomers keep their three seconds while other work fills the pool:
  [job1: +job1, bob1, room: -bob1, cy1, time 2.75, time 3: -cy1]
a visitor who gives up in a standing queue lets newcomers wait one second:
  [ann1: +ann1, bob1, time 1.5, cy1, leave ann1: +bob1, time 2, di1, leave bob1: +cy1, time 3.5, ed1, leave di1, flo1, time 4.25, time 4.5: -flo1]
one who gives up in a burst does not:
  [ann1: +ann1, bob1, time 2, cy1, leave bob1, di1, time 4.75, time 5: -cy1 -di1]
in an overload, recent requests are finished first:
  [ann1: +ann1, bob1, bob2, room: -bob2, leave ann1: +bob1, cy1, ann1b, leave bob1: +ann1b, time 2.5: -cy1, di1, room: -di1, time 3, ed1, leave ann1b: +ed1, flo1, ann1c, leave ed1: +flo1]
so are their parallel checkouts:
  [ann1: +ann1, bob1 low, bob2 low, room: -bob2, cy1, cy1b, leave ann1: +cy1, di1, leave cy1: +cy1b]
a pool may grow and shrink:
  [ann1: +ann1, bob1, cy1, grow db 1: +bob1, grow db -1, leave ann1, leave bob1: +cy1]
a full queue refuses the last in its order:
  [ann1: +ann1, bob1, bob2, cy1 low, di1, ed1: -cy1, flo1: -bob2, gus1: -gus1]
a thread is taken from the last in the order:
  [ann1: +ann1, bob1, bob2, cy1, room: -bob2, room: -cy1, room: -bob1, room]
leaving twice frees one place:
  [ann1: +ann1, bob1, cy1, di1, leave bob1, leave bob1, leave ann1: +cy1, leave ann1, leave cy1: +di1]
