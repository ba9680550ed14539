# The order at a gate (protocol 16.8). After a step's colon stands what it admits (+) and refuses (-). The gate `db` has one place, and
# room for four waiters. A request of the class `low` comes after the others, and `job` is work that is no request.
#   ann1        the customer ann's first request asks for a place; ann1b is its second checkout
#   ann1@cache  the same at a second gate, which is like the first
#   leave ann1  it gives back its place, or gives up
#   time 3      so many seconds have passed since the start
#   room        a thread is needed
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
begun work comes first, whatever its class:
  [ann1 low: +ann1, bob1, leave ann1: +bob1, cy1, ann1b, leave bob1: +ann1b]
a request's other checkouts go on once it has begun:
  [ann1: +ann1, bob1, bob1b, time 1, leave ann1: +bob1, cy1, time 3.5, leave bob1: +bob1b]
work that has begun at another gate is not refused:
  [ann1: +ann1, bob1, cy1, cy1b@cache: +cy1b, time 10: -bob1, leave ann1: +cy1]
work that is no request comes first, and is never refused:
  [ann1: +ann1, bob1, job1, room: -bob1, room, time 100, cy1, leave ann1: +job1]
a burst may wait three seconds:
  [ann1: +ann1, bob1, time 2.75, time 3: -bob1]
a queue that has stood for three seconds lets newcomers wait one:
  [ann1: +ann1, bob1, time 2, cy1, time 3.5: -bob1, di1, time 4.25, time 4.5: -di1, time 5: -cy1, ed1, time 7.75, time 8: -ed1]
a full queue refuses the last in its order:
  [ann1: +ann1, bob1, bob2, cy1 low, di1, ed1: -cy1, flo1: -bob2, gus1: -gus1]
a thread is taken from the last in the order:
  [ann1: +ann1, bob1, bob2, cy1, room: -bob2, room: -cy1, room: -bob1, room]
leaving twice frees one place:
  [ann1: +ann1, bob1, cy1, di1, leave bob1, leave bob1, leave ann1: +cy1, leave ann1, leave cy1: +di1]
