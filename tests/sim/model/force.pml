/*
 * force.pml - section 7 of docs/internals/protocol.md as a Spin model: forced recovery and eras.
 *
 * Each era has a log. A force begins one with the survivor as its only member; the others live on
 * in the old era until a status of the new one reaches them, forget their id, and are admitted
 * again. As in the program, requests and grants carry no era, and a member that returns forgets
 * what it promised and opened. Clock rates, releases and old requests are in promises.pml.
 *
 * Configuration (all have defaults):
 *   N                machines, 2 to 5; member 0 holds reign 1
 *   L                lease and promise, in ticks
 *   FORCES           1, or 2: two members are forced apart
 *   APPOINTS         appointments in each forced era
 *   APPOINTS_BEFORE  appointments in the first era after reign 1: 0 or 1
 *   ADMITS           members that each forced era admits
 *   WRONG            the operator is wrong: every member lives, and S1 is not claimed
 *   NUMBERS          ONE_HOLDER and CAN_GRANT are claimed as well
 *
 * Less than the protocol allows:
 *   NO_RESTARTS      no member restarts, except as a new member
 *   ONLY_FAILOVER    the survivor is not the holder that it knows
 *   SURVIVORS        the set of members that may be forced
 *   CANDIDATES       the set of members that may be appointed, and that return
 */
#ifndef N
#define N 3
#endif
#ifndef L
#define L 1
#endif
#ifndef FORCES
#define FORCES 1
#endif
#ifndef APPOINTS
#define APPOINTS 1
#endif
#ifndef APPOINTS_BEFORE
#define APPOINTS_BEFORE 1
#endif
#ifndef ADMITS
#define ADMITS 1
#endif
#ifndef SURVIVORS
#define SURVIVORS 31
#endif
#ifndef CANDIDATES
#define CANDIDATES 31
#endif
#ifndef GAP
#define GAP 2 /* RECOVER_REIGN_GAP: more than the first era appoints */
#endif

#define NOBODY 7
#define HAS(set, i) (((set) >> (i)) & 1)
#define OPENS(n) ((n) / 2 + 1)                   /* lease_open_quorum() */
#define RENEWS(n) ((n) <= 2 -> 1 : (n) / 2 + 1) /* lease_renew_quorum() */

#if N == 2
#define PER_MEMBER(f) f(0) f(1)
#define SUM(f, x) (f(0, x) + f(1, x))
#elif N == 3
#define PER_MEMBER(f) f(0) f(1) f(2)
#define SUM(f, x) (f(0, x) + f(1, x) + f(2, x))
#elif N == 4
#define PER_MEMBER(f) f(0) f(1) f(2) f(3)
#define SUM(f, x) (f(0, x) + f(1, x) + f(2, x) + f(3, x))
#else
#define PER_MEMBER(f) f(0) f(1) f(2) f(3) f(4)
#define SUM(f, x) (f(0, x) + f(1, x) + f(2, x) + f(3, x) + f(4, x))
#endif
#if FORCES == 1
#define PER_FORCE(f) f(1)
#else
#define PER_FORCE(f) f(1) f(2)
#endif

/* --------------------------------------------------------------------- the state */

/* The replicated state after an entry. */
typedef entry {
    unsigned reign : 3;
    unsigned holder : 3;
    unsigned set : 3;     /* members generation */
    unsigned settled : 3;
};

typedef history {
    byte length;    /* 0 until `recover` is applied */
    byte appoints;
    byte joined[N]; /* the generation that added this machine, 0 = none */
};

typedef member {
    /* On disk. An id is a machine and the generation that added it, as in member_id(). */
    unsigned id : 3 = 1;       /* 0 = forgotten */
    unsigned era : 2;
    unsigned at : 5;           /* the entry that it applied last */
    unsigned highest : 3;
    unsigned highest_holder : 6;
    unsigned opened : 3;
    unsigned opened_set : 3;

    /* Ticks. A promise and the quiet time both admit `highest` only, so they are one timer. */
    unsigned promise : 2;
    unsigned ask : 2;          /* from now to "send time + L" of the request under way */
    unsigned lease : 2;
    unsigned grants : N;

    /* Not known to the program. */
    unsigned is_dead : 1;
    unsigned met : 2;          /* the era that it belongs to, or a newer one that it has seen */
    unsigned rests_on : N;     /* the grants behind its lease */
};

/* The two entries of the first era come first, then SLOTS for each forced one. */
#define SLOTS (1 + APPOINTS + 2 * ADMITS)
#define BEGIN(e) ((e) == 0 -> 0 : 2 + ((e) - 1) * SLOTS)
#define END(e) (BEGIN(e) + eras[e].length)
#define LAST(e) entries[END(e) - 1]

entry entries[2 + FORCES * SLOTS];
history eras[FORCES + 1];
member m[N];
byte forced; /* the set of eras that a force has written to a disk */

/* A member's applied state. Between a force and `recover`, its era is older than the disk's. */
#define VIEW(i) entries[m[i].at]
#define VIEW_ERA(i) ((m[i].at + SLOTS - 2) / SLOTS)
#define JOINED(i, j) eras[VIEW_ERA(i)].joined[j]
#define ID(i) (8 * m[i].id + (i))
#define RUNS(i) (m[i].id > 0 && !m[i].is_dead)
#define KNOWS(i, j) (JOINED(i, j) == m[j].id && m[j].id <= VIEW(i).set) /* is_member_at() */

/* -------------------------------------------------------------------- the claims */

bit S1 = 1;          /* no two members may acknowledge at the same time */
bit S1_ONCE_MET = 1; /* nor two that have seen the same era */
bit KEPT = 1;        /* no member is leased while another one's lease rests on its grant */
bit ONE_HOLDER = 1;  /* a reign's number is leased by one member only */
bit CAN_GRANT = 1;   /* no member of the era is barred from granting its newest reign */
bit NOT_REACHED = 1; /* not a claim: a member that returned is leased in a forced era */

#define RIVAL(j, i) (j != i && m[j].lease > 0)
#define RIVAL_MET(j, i) (RIVAL(j, i) && m[j].met == m[i].met)
#define RIVAL_GRANTED(j, i) (RIVAL(j, i) && HAS(m[j].rests_on, i))
#define SAME_NUMBER(j, i) (j != i && m[j].opened == m[i].opened)
#define BARRED(j, i) (RUNS(j) && m[j].at == m[i].at && !MAY_PROMISE(j, i))
#define CHECK(claim, condition) claim = (condition); assert(claim)

/* ------------------------------------------------------------ promises and leases */

/* A request names the reign and generation that its sender has applied; promise_refusal(). */
#define IS_HIGHEST(i, h) (m[i].highest == VIEW(h).reign && m[i].highest_holder == ID(h))
#define MAY_PROMISE(i, h) (VIEW(h).reign > m[i].highest || IS_HIGHEST(i, h))
#define IS_NEWEST(i, h) \
    (VIEW(h).reign == VIEW(i).reign -> VIEW(i).holder == h : \
     VIEW(h).reign > VIEW(i).reign && IS_HIGHEST(i, h))
#define REQUEST_ARRIVES(h) \
    :: d_step { \
        m[h].ask > 0 && RUNS(me) && KNOWS(me, me) && KNOWS(me, h) && IS_NEWEST(me, h) && \
            MAY_PROMISE(me, h) && VIEW(h).set == VIEW(me).set && \
            (m[me].promise == 0 || IS_HIGHEST(me, h)) -> \
        m[me].highest = VIEW(h).reign; \
        m[me].highest_holder = ID(h); \
        m[me].promise = L; \
        m[h].grants = m[h].grants | (KNOWS(h, me) << me); \
        printf("member %d grants reign %d to member %d\n", me, m[me].highest, h) \
    }

/* is_enough(). "Opened" is a comparison of numbers, as in take_answer(). */
#define IS_IN(j, g) (JOINED(me, j) > 0 && JOINED(me, j) <= g)
#define VOTE(j, g) (HAS(m[me].grants, j) && JOINED(me, j) <= g)
#define SET_OPENS(g) (SUM(VOTE, g) >= OPENS(SUM(IS_IN, g)))
#define SET_RENEWS(g) (SUM(VOTE, g) >= RENEWS(SUM(IS_IN, g)))
#define IS_ENOUGH \
    (m[me].opened == VIEW(me).reign -> SET_RENEWS(VIEW(me).set) : \
     SET_OPENS(VIEW(me).set) && SET_OPENS(VIEW(me).settled))

inline ask_forget(i)
{
    m[i].ask = 0;
    m[i].grants = 0;
}

inline lease_end(i)
{
    m[i].lease = 0;
    m[i].rests_on = 0;
}

inline lease_begin()
{
    m[me].opened = VIEW(me).reign;
    m[me].opened_set = VIEW(me).set;
    m[me].lease = m[me].ask;
    printf("member %d leases reign %d in era %d\n", me, m[me].opened, VIEW_ERA(me));
#ifdef WRONG
    m[me].rests_on = m[me].grants;
    CHECK(KEPT, SUM(RIVAL_GRANTED, me) == 0);
    CHECK(S1_ONCE_MET, SUM(RIVAL_MET, me) == 0);
#else
    CHECK(S1, SUM(RIVAL, me) == 0);
#endif
#ifdef NUMBERS
    CHECK(ONE_HOLDER, SUM(SAME_NUMBER, me) == 0);
    CHECK(CAN_GRANT, SUM(BARRED, me) == 0);
#endif
#ifdef REACH
    CHECK(NOT_REACHED, m[me].id == 1);
#endif
    ask_forget(me);
}

/* rules_lease(): a member that is no longer the holder revokes its lease. */
inline apply(k)
{
    m[me].at = k;
    ask_forget(me);
    if
    :: VIEW(me).holder != me -> lease_end(me)
    :: else
    fi;
    printf("member %d applies: era %d, reign %d, generation %d\n", me, VIEW_ERA(me),
           VIEW(me).reign, VIEW(me).set);
}

/* PostgreSQL, at worst, lives on to its deadline. */
inline restart()
{
    ask_forget(me);
    m[me].promise = (m[me].highest > 0 -> L : 0);
}

/* ---------------------------------------------------------------------- the force */

/* The assumptions of README.md. F1 is RUNS(): the dead do nothing until they meet the new era. */
#define OTHER_LIVES(j, i) (j != i && !m[j].is_dead)
#define DIED_JUST_NOW(j, i) (m[j].is_dead && m[j].promise > 0)
#ifndef F2
#define F2 (SUM(OTHER_LIVES, me) < RENEWS(N))
#endif
#ifndef F3
#define F3 (SUM(DIED_JUST_NOW, me) == 0)
#endif
#ifdef WRONG
#define IS_ASSUMED true
#else
#define IS_ASSUMED (F2 && F3)
#endif

/* recover_on_request(). Either of two forces may draw the newer era. */
#define FORCE(e) \
    :: d_step { \
        !HAS(forced, e) && HAS(SURVIVORS, me) && RUNS(me) && m[me].era == 0 && IS_ASSUMED -> \
        forced = forced | (1 << e); \
        m[me].era = e; \
        m[me].met = e; \
        printf("member %d is forced: era %d\n", me, e) \
    }

#ifdef ONLY_FAILOVER
#define MAY_RECOVER (VIEW(me).holder != me)
#else
#define MAY_RECOVER true
#endif

/* apply_recover() */
inline recover()
{
    eras[m[me].era].length = 1;
    eras[m[me].era].joined[me] = m[me].id;
    LAST(m[me].era).set = VIEW(me).set + 1;
    LAST(m[me].era).settled = VIEW(me).set + 1;
    LAST(m[me].era).reign = VIEW(me).reign + (VIEW(me).holder == me -> 0 : GAP);
    LAST(m[me].era).holder = (VIEW(me).holder == me -> me : NOBODY);
#ifdef NO_WAIT
    m[me].promise = 0;
#endif
    apply(BEGIN(m[me].era));
}

#if defined(ERA_NOT_COMPARED)
#define IS_NEWER(e) false
#elif defined(ERA_ONLY_COUNTS)
#define IS_NEWER(e) (m[me].era == 0) /* without its random bits, each force makes era 1 */
#else
#define IS_NEWER(e) (e > m[me].era)
#endif

/* recover_outlived(), durable_forget() and forget_era() */
inline outlived()
{
#ifndef OUTLIVED_KEEPS_LEASE
    lease_end(me);
#endif
    restart();
    m[me].id = 0;
    m[me].at = 0;
#ifndef KEEPS_HIGHEST
    m[me].highest = 0;
    m[me].highest_holder = 0;
#endif
#ifndef KEEPS_OPENED
    m[me].opened = 0;
    m[me].opened_set = 0;
#endif
}

/* era_on_status() */
#define STATUS_ARRIVES(e) \
    :: d_step { \
        HAS(forced, e) && HAS(CANDIDATES, me) && m[me].id > 0 && e > m[me].met -> \
        m[me].met = e; \
        m[me].is_dead = 0; \
        if \
        :: IS_NEWER(e) -> outlived() \
        :: else \
        fi; \
        printf("member %d sees era %d\n", me, e) \
    }

/* ----------------------------------------------------------------------- the logs */

inline log_add(e)
{
    entries[END(e)].reign = LAST(e).reign;
    entries[END(e)].holder = LAST(e).holder;
    entries[END(e)].set = LAST(e).set;
    entries[END(e)].settled = LAST(e).settled;
    eras[e].length++;
}

/* A governor may appoint any member at any time. */
#define APPOINT(e) \
    :: d_step { \
        eras[e].joined[me] > 0 && HAS(CANDIDATES, me) && \
            eras[e].appoints < (e == 0 -> APPOINTS_BEFORE : APPOINTS) -> \
        log_add(e); \
        eras[e].appoints++; \
        LAST(e).reign++; \
        LAST(e).holder = me; \
        printf("entry of era %d: member %d is appointed to reign %d\n", e, me, LAST(e).reign) \
    }

/* is_bound_by_old_era() */
#ifdef ADMITS_AT_ONCE
#define IS_BOUND(j, e) 0
#else
#define IS_BOUND(j, e) \
    (LAST(e).set == 2 && eras[e].joined[j] > 0 && m[j].promise > 0 && m[j].highest_holder != ID(j))
#endif

/* member_add and join_if_registered(). A forced era begins with generation 2. */
#define ADMIT(e) \
    :: d_step { \
        m[me].id == 0 && e >= m[me].era && eras[e].length > 0 && eras[e].joined[me] == 0 && \
            LAST(e).settled == LAST(e).set && LAST(e).set < 2 + ADMITS && \
            SUM(IS_BOUND, e) == 0 -> \
        log_add(e); \
        LAST(e).set++; \
        eras[e].joined[me] = LAST(e).set; \
        m[me].id = LAST(e).set; \
        m[me].era = e; \
        m[me].met = e; \
        m[me].at = END(e) - 1; \
        printf("entry of era %d: member %d is admitted\n", e, me) \
    }

/* apply_settle(). The reign that a force ended counts as vacant and opened. */
#define HAS_LEASED(e, h) \
    (VIEW_ERA(h) == e && m[h].opened == LAST(e).reign && m[h].opened_set == LAST(e).set)
#define SETTLE(e) \
    :: d_step { \
        eras[e].length > 0 && LAST(e).settled < LAST(e).set && \
            (LAST(e).holder == NOBODY || HAS_LEASED(e, LAST(e).holder)) -> \
        log_add(e); \
        LAST(e).settled = LAST(e).set; \
        printf("entry of era %d: generation %d is settled\n", e, LAST(e).set) \
    }

/* ------------------------------------------------------------------ the processes */

proctype agent(byte me)
{
    do
    :: d_step { RUNS(me) && m[me].at + 1 < END(VIEW_ERA(me)) -> apply(m[me].at + 1) }
    :: d_step {
        RUNS(me) && VIEW(me).holder == me && VIEW(me).set >= m[me].opened_set ->
        m[me].ask = L;
        m[me].grants = 0;
        printf("member %d asks for reign %d\n", me, VIEW(me).reign)
    }
    PER_MEMBER(REQUEST_ARRIVES)
    :: d_step { m[me].grants != 0 && IS_ENOUGH -> lease_begin() }
#ifndef NO_RESTARTS
    :: d_step { RUNS(me) -> restart(); printf("member %d restarts\n", me) }
#endif
#ifndef WRONG
    :: d_step {
        forced == 0 && RUNS(me) ->
        m[me].is_dead = 1;
        m[me].at = 0;
        ask_forget(me);
        lease_end(me);
        printf("member %d dies\n", me)
    }
#endif
    PER_FORCE(FORCE)
    :: d_step { RUNS(me) && m[me].era != VIEW_ERA(me) && MAY_RECOVER -> recover() }
    PER_FORCE(STATUS_ARRIVES)
    PER_FORCE(ADMIT)
    APPOINT(0)
    PER_FORCE(APPOINT)
    od
}

#define LESS(timer) timer = (timer > 0 -> timer - 1 : 0)
#define CLOCK_RUNS(i) \
    LESS(m[i].promise); \
    LESS(m[i].ask); \
    LESS(m[i].lease); \
    m[i].grants = (m[i].ask > 0 -> m[i].grants : 0); \
    m[i].rests_on = (m[i].lease > 0 -> m[i].rests_on : 0);
#define FOUNDS(i) eras[0].joined[i] = 1; run agent(i);

init {
    atomic {
        eras[0].length = 1;
        entries[0].reign = 1;
        entries[0].set = 1;
        entries[0].settled = 1;
        PER_MEMBER(FOUNDS)
    }
    do
    :: d_step { PER_MEMBER(CLOCK_RUNS) printf("-- a tick\n") }
    PER_FORCE(SETTLE)
    od
}
