/* Advances (protocol 6.24): one key, its owner and two holders. tests/spin/check runs the searches.

   A message that was sent stays in the network. It may arrive at any time, many times, or never.
   Tokens are spent one at a time, and time passes in ticks, without end.

   Set by -D:
     BURST, RATE  the limit; RATE is in tokens per tick
     LARGEST      the largest advance
     LIFE         the ticks after which an advance ends
     REQUESTS     how often the holders ask for an advance: 2 or 3
     CHANGES      1 if an operator changes and resets the limit
     WINDOW       the ticks in a window of a quota, or 0
     WITHOUT      a rule to remove, or nothing
     GOAL         an event that the search must reach, or nothing */

mtype = { nothing,
  D1_durable,
  D2_clients, D2_other_holders, D2_same_holder,
  D3_melts, D3_melted_is_gone, D3_one_advance,
  D4_from_send, D4_awaited,
  D5_gives_up, D5_refundable, D5_limit, D5_once,
  D6_decides_once,
  D7_life, D7_window,
  D8_raise_waits, D8_reset_waits, D8_lower_burst_waits, D8_stops_advances, D8_new_owner,
  both_holders_spend, advance_replaced, advance_refunded, melted_refunded, reservation_refunded,
  spent_after_crash, spent_after_raise
};
#define KEPT(rule) (WITHOUT != rule)
#define REACHED(event, condition) assert(!(GOAL == event && (condition)))

#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define EACH(j) for (j : 0 .. REQUESTS - 1)

#define UNUSED 0
#define AWAITED 1
#define HELD 2
#define ENDED 3

typedef Request {
  byte stage, age, left;             /* at the holder */
  byte amount, cover, melts, life;   /* the reply, if amount > 0 */
  byte spent, melted;                /* the settlement, once the stage is ENDED */
  bool stale;                        /* the owner would drop it (D6) */
  byte taken, listed                 /* at the owner: the amount, and the ticks left on its list (D8) */
};
Request requests[REQUESTS];

/* Process i handles request i. Holder h makes request h, and holder 0 later makes request 2. */
#define MINE requests[_pid]
#define HOLDER (_pid % 2)
#define UNMELTED(i) MAX(0, requests[i].cover - (KEPT(D3_melts) -> requests[i].melts * requests[i].age : 0))
#define SPENDABLE(i) (requests[i].age < requests[i].life -> MIN(requests[i].left, UNMELTED(i)) : 0)
#define LIFETIME (KEPT(D7_life) -> LIFE : BURST + 1)   /* by then even the largest cover has melted */

/* The owner. Reservation i is the advance of request i, and CLIENTS stands for all reservations of clients. */
#define CLIENTS REQUESTS
byte burst = BURST, rate = RATE, level = BURST;
byte refundable[REQUESTS + 1];
chan oldest = [BURST + 1] of { byte };   /* the reservation of each refundable token, oldest first */
byte window = WINDOW;                    /* ticks until the next window */
byte unknown;                            /* ticks until the advances of earlier owners have ended */
bool changing;                           /* the list was empty, and a change is about to be applied */

/* One central bucket that pays for every admission. The bound holds if it always can. */
byte reference = BURST;

bool has_spent[2], has_crashed;   /* only for goals */
hidden byte j, k, n;              /* scratch, not part of a state */

inline admit() {
  assert(reference > 0);
  reference--
}

inline reserve(id) {
  level--;
  refundable[id]++;
  oldest ! id
}

inline release(id) {
  refundable[id]--;
  oldest ?? eval(id)
}

/* A client's reservation counts as admitted once it cannot be refunded (protocol 2.3). */
inline cut_oldest() {
  oldest ? n;
  refundable[n]--;
  if
  :: n == CLIENTS -> admit()
  :: else
  fi
}

inline end_refunds() {
  do
  :: len(oldest) > 0 -> cut_oldest()
  :: else -> break
  od
}

/* A reset, or a new window. The bound begins anew. */
inline fill() {
  end_refunds();
  level = burst;
  reference = burst
}

/* Clears what can have no more effect, so that equal states look equal. */
inline tidy() {
  EACH(j) {
    requests[j].taken = (refundable[j] > 0 -> requests[j].taken : 0);
    if
    :: requests[j].stale && refundable[j] == 0 -> requests[j].spent = 0; requests[j].melted = 0
    :: else
    fi
  };
  skip
}

/* The holder ends an advance, or stops waiting for one, and begins to send the settlement. */
inline give_up(i) {
  requests[i].melted = (requests[i].stage == HELD -> requests[i].amount - requests[i].spent - SPENDABLE(i) : requests[i].melted);
  requests[i].stage = ENDED;
  if
  :: KEPT(D5_gives_up) || requests[i].age == LIFETIME ->
    requests[i].age = 0; requests[i].left = 0;
    requests[i].amount = 0; requests[i].cover = 0; requests[i].melts = 0; requests[i].life = 0
  :: else
  fi
}

/* What the other reservations may still refund (D2). */
#define OTHERS (len(oldest) - refundable[_pid] \
  - (KEPT(D2_clients) -> 0 : refundable[CLIENTS]) \
  - (KEPT(D2_other_holders) -> 0 : refundable[1 - HOLDER]) \
  - (KEPT(D2_same_holder) || _pid < 2 -> 0 : refundable[0]))

#define MAY_TAKE(tokens) (MINE.stage != UNUSED && !MINE.stale && tokens <= MIN(level, LARGEST) && \
  !(changing && KEPT(D8_stops_advances)))

/* Without D6, a second decision replaces the owner's record, and either reply may be the one that arrives. */
inline take(tokens, replies) {
  do
  :: refundable[_pid] > 0 -> release(_pid)
  :: else -> break
  od;
  for (k : 1 .. tokens) { reserve(_pid) };
  MINE.taken = tokens;
  MINE.listed = (CHANGES -> LIFE : 0);
  MINE.stale = KEPT(D6_decides_once);
  requests[HOLDER].stale = KEPT(D6_decides_once);
  if
  :: replies && MINE.stage == AWAITED ->
    MINE.amount = tokens;
    MINE.cover = burst - level - OTHERS;
    MINE.melts = rate;
    MINE.life = (WINDOW && KEPT(D7_window) -> MIN(LIFETIME, window) : LIFETIME)
  :: else
  fi;
  tidy()
}

/* The owner's refund is the least of three terms (D5). */
#define UNSPENT (MINE.taken - MINE.spent)
#define STILL_REFUNDABLE (KEPT(D5_refundable) -> refundable[_pid] : UNSPENT)
#define LIMIT (KEPT(D5_limit) -> MAX(UNSPENT - MINE.melted, refundable[_pid] - MINE.spent) : UNSPENT)

inline settle() {
  n = MAX(0, MIN(MIN(STILL_REFUNDABLE, UNSPENT), LIMIT));
  REACHED(advance_refunded, n > 0 && MINE.spent > 0);
  REACHED(melted_refunded, n > UNSPENT - MINE.melted && MINE.spent > 0 && refundable[CLIENTS] > 0 && has_spent[1 - HOLDER]);
  level = level + n;
  do
  :: refundable[_pid] > 0 && (KEPT(D5_once) || n > 0) -> release(_pid); n = MAX(0, n - 1)
  :: else -> break
  od;
  MINE.listed = 0;
  tidy()
}

/* What can happen to one request for an advance, at its holder and at the owner. */
active [REQUESTS] proctype request() {
  do
  /* The holder asks. It may still hold its previous advance. */
  :: d_step { MINE.stage == UNUSED && (_pid < 2 || requests[0].stage >= HELD) -> MINE.stage = AWAITED }

  /* The request arrives. */
  :: d_step { MAY_TAKE(1) -> take(1, true) }
  :: d_step { MAY_TAKE(2) -> take(2, true) }
  :: d_step { MAY_TAKE(3) -> take(3, true) }
  :: d_step { MAY_TAKE(1) && MINE.amount > 0 -> take(1, false) }
  :: d_step { MAY_TAKE(2) && MINE.amount > 0 -> take(2, false) }

  /* The reply arrives. */
  :: d_step { MINE.amount > 0 && (MINE.stage == AWAITED || !KEPT(D4_awaited)) ->
      if
      :: _pid == 2 && requests[0].stage == HELD && KEPT(D3_one_advance) ->
        REACHED(advance_replaced, SPENDABLE(0) > 0);
        give_up(0)
      :: else
      fi;
      MINE.stage = HELD;
      MINE.left = MINE.amount;
      MINE.age = (KEPT(D4_from_send) -> MINE.age : 0);
      tidy() }

  /* The holder admits a request. */
  :: d_step { SPENDABLE(_pid) > 0 ->
      MINE.left = (KEPT(D3_melted_is_gone) -> SPENDABLE(_pid) : MINE.left) - 1;
      MINE.spent = MINE.spent + (MINE.stage == HELD);
      admit();
      has_spent[HOLDER] = (GOAL == both_holders_spend || GOAL == melted_refunded);
      REACHED(both_holders_spend, has_spent[0] && has_spent[1]);
      REACHED(spent_after_crash, has_crashed && _pid == 0);
      REACHED(spent_after_raise, MINE.melts > RATE);
      tidy() }

  /* The holder gives up, for any reason, such as a recall. If it crashes, the settlement never arrives. */
  :: d_step { MINE.stage == AWAITED || MINE.stage == HELD -> give_up(_pid); tidy() }

  /* The settlement arrives at an owner that knows the advance. */
  :: d_step { MINE.stage == ENDED && (refundable[_pid] > 0 || MINE.listed > 0) -> settle() }
  od
}

/* Clients of the owner spend, reserve, and settle as used or as unused. */
active proctype clients() {
  do
  :: d_step { level > 0 -> level--; admit() }
  :: d_step { level > 0 -> reserve(CLIENTS) }
  :: d_step { refundable[CLIENTS] > 0 -> release(CLIENTS); admit() }
  :: d_step { refundable[CLIENTS] > 0 -> release(CLIENTS); level++; REACHED(reservation_refunded, true) }
  /* The oldest reservation expires, or makes room for newer ones. An advance stays on the list. */
  :: d_step { len(oldest) > 0 -> cut_oldest(); tidy() }
  od
}

/* The next owner knows no advance, and refunds nothing. It starts from the log, or empty (protocol 6.3, 6.8). */
inline crash(new_level) {
  level = new_level + (KEPT(D1_durable) -> 0 : len(oldest) - refundable[CLIENTS]);
  end_refunds();
  EACH(j) {
    requests[j].listed = 0;
    requests[j].stale = requests[j].stage != UNUSED && KEPT(D6_decides_once)
  };
  unknown = (CHANGES && KEPT(D8_new_owner) -> LIFE : 0);
  changing = false;
  has_crashed = (GOAL == spent_after_crash && requests[0].stage == HELD);
  tidy()
}

active proctype crashes() {
  do
  :: d_step { crash(level) }
  :: d_step { crash(0) }
  od
}

/* Refundable amounts shrink first (protocol 6.11). */
inline lower_burst() {
  burst--;
  if
  :: level + len(oldest) > burst && len(oldest) > 0 -> cut_oldest()
  :: else -> level = MIN(burst, level)
  fi;
  reference = MIN(burst, reference)
}

/* Other steps can come between the look at the list and the change. */
active [CHANGES] proctype operator() {
  do
  :: d_step { !changing && unknown == 0 ->
      changing = true;
      EACH(j) { changing = changing && requests[j].listed == 0 };
      skip }
  :: d_step { !WINDOW && rate == RATE && (changing || !KEPT(D8_raise_waits)) -> rate++; changing = false }
  :: d_step { changing || !KEPT(D8_reset_waits) -> fill(); changing = false; tidy() }
  :: d_step { burst > BURST && (changing || !KEPT(D8_lower_burst_waits)) -> lower_burst(); changing = false; tidy() }
  /* A lower rate and a larger burst do not wait. */
  :: d_step { rate > RATE -> rate-- }
  :: d_step { burst == BURST -> burst++; level++; reference++ }
  od
}

/* One token of refill. In a bucket that is nearly full, it comes out of the oldest reservation (protocol 6.11).
   Nodes take it from clients before advances. A client that settles just before the refill stands for that here. */
inline refill() {
  reference++;
  if
  :: level < burst && level + len(oldest) == burst -> cut_oldest()
  :: else
  fi;
  level = MIN(burst, level + 1);
  reference = MIN(burst, reference)
}

inline tick() {
  for (k : 1 .. rate) { refill() };
  EACH(j) {
    requests[j].listed = MAX(0, requests[j].listed - 1);
    requests[j].age = requests[j].age + (requests[j].stage == AWAITED || requests[j].amount > 0);
    if
    :: requests[j].age == LIFETIME -> give_up(j)
    :: else
    fi
  };
  unknown = MAX(0, unknown - 1);
  if
  :: window == 1 -> fill(); window = WINDOW
  :: else -> window = MAX(0, window - 1)
  fi;
  tidy()
}

active proctype time() {
  do
  :: d_step { tick() }
  od
}
