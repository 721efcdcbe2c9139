/*
 * Ownership of the metadata journal (src/Storage/Meta/Bucket). Each slot is one object, written with put-if-absent:
 *
 *   slot       1          2         3          4          5
 *   server A   Snapshot   Records   conflict
 *   server B                        Fence      Snapshot   Records
 *
 * A server can freeze between any two steps, for any number of ticks. Each NO_ flag removes one safeguard.
 */
#ifndef SLOTS
#define SLOTS 5
#endif
#ifndef SERVERS
#define SERVERS 2
#endif
#define HEARTBEAT 1                                 /* in ticks */
#define LEASE (NO_SHORT_LEASE -> 3 : 2)
#define WAIT (NO_WAIT -> 0 : 2)

mtype = { Snapshot, Records, Release, Fence };      /* 0 is an empty slot */
mtype = { Waiting, Claiming, Listing, Serving };    /* 0 is a server that has just started */

/* A state is a set of transactions: bit n is the one in slot n. An object carries the state that a replay up to it yields. */
typedef Object { mtype kind; byte author, state };
Object bucket[SLOTS + 3];
byte head;                                          /* the highest slot, which a listing returns */
byte horizon;                                       /* cleanup has sent deletes for the slots below this one */
Object late; byte lateSlot;                         /* an attempt that timed out, and can still arrive */

typedef Memory {
  mtype role, sending;                              /* the kind of the put whose result is unknown */
  byte last, state;                                 /* the newest slot that the server knows */
  byte lease, nextLease, timer                      /* countdowns */
};
Memory server[SERVERS];

/* Only the properties depend on these. */
byte acked;                                         /* the acknowledged transactions */
byte base;                                          /* the snapshot that the head builds on */
bool stalled;                                       /* since its last put, the owner has left work undone for a tick */
bool deposedAlive;

#define my server[me]
#define Slot (my.last + 1)
#define Author (my.sending == Fence -> 0 : me)      /* a Fence has no author */
#define NewState (my.sending == Records -> my.state | 1 << Slot : my.state)
#define Set(object, k, a, s) object.kind = k; object.author = a; object.state = s
#define HasOwner (bucket[head].kind == Snapshot || bucket[head].kind == Records)
#define IsMine (bucket[Slot].kind == my.sending && bucket[Slot].author == Author && bucket[Slot].state == NewState)

/* Deletes arrive in any order and at any time, so a put may find a slot below the horizon either free or taken. */
#define MayBeFree(n) (!bucket[n].kind || n < horizon && (bucket[n].kind != Fence || NO_FENCE_KEPT) || NO_CONDITIONAL_PUT)

inline Send(what) { my.sending = what; my.timer = 0; my.nextLease = (what == Snapshot || what == Records -> LEASE : 0) }

inline Restart() { my.role = 0; my.sending = 0; my.last = 0; my.state = 0; my.lease = 0; my.nextLease = 0; my.timer = 0 }

inline Store() {
  Set(bucket[Slot], my.sending, Author, NewState);
  printf("server %d: stores ", me); printm(my.sending); printf(" in slot %d\n", Slot);
  if
  :: Slot > head -> deposedAlive = my.sending == Fence && !stalled; stalled = false; head++; base = (my.sending == Snapshot -> head : base)
  :: else
  fi
}

inline CleanUp() { horizon = (my.last > horizon -> my.last : horizon); printf("cleanup below slot %d\n", horizon) }

inline Succeed() {
  printf("server %d: its put of slot %d succeeds\n", me, Slot);
  my.state = NewState; my.last++; my.timer = HEARTBEAT;
  my.lease = (NO_LEASE_FROM_FIRST_ATTEMPT -> LEASE : my.nextLease); my.nextLease = 0;
  if
  :: my.sending == Fence -> Send(Snapshot)
  :: my.sending == Release -> Restart()
  :: my.sending == Snapshot && my.role == Claiming -> my.sending = 0; my.role = Listing
  :: my.sending == Snapshot && my.role == Serving -> my.sending = 0; CleanUp()
  :: my.sending == Records -> my.sending = 0; acked = acked | my.state; if :: NO_SNAPSHOT_KEPT -> CleanUp() :: else fi
  fi
}

active [SERVERS] proctype Server() {
  byte me = _pid;
  do
  /* A candidate loads the journal, waits for the lease, puts a Fence and a Snapshot, and lists. */
  :: d_step { !my.role && head < SLOTS -> my.last = head; my.state = bucket[head].state; printf("server %d: loads slot %d\n", me, head);
       if :: HasOwner -> my.role = Waiting; my.timer = WAIT :: else -> my.role = Claiming; Send(Snapshot) fi }
  :: d_step { my.role == Waiting && my.timer == 0 -> my.role = Claiming; Send(Fence) }
  :: d_step { my.role == Listing ->
       if :: head == my.last || NO_LIST_AFTER_CLAIM -> my.role = Serving; CleanUp() :: else -> Restart() fi }

  /* The owner commits (a heartbeat is a commit), takes a snapshot or stops. */
  :: atomic { my.role == Serving && !my.sending && Slot <= SLOTS ->
       if :: Send(Records) :: Send(Snapshot) :: Send(Release) fi }

  /* A put is repeated until its result is known. The servers are alike, so let server 0 win the first slot. */
  :: atomic { my.sending && Slot <= SLOTS && (head > 0 || me == 0) ->
       if
       :: !lateSlot && Slot < SLOTS ->              /* an earlier attempt is still in the network */
          lateSlot = Slot; Set(late, my.sending, Author, NewState)
       :: true
       fi;
       if
       :: MayBeFree(Slot) -> Store()                /* the reply is lost */
       :: MayBeFree(Slot) -> Store(); Succeed()
       :: bucket[Slot].kind -> printf("server %d: conflict in slot %d\n", me, Slot);
          if
          :: IsMine && !NO_OWN_PUT_CHECK || NO_FOREIGN_PUT_CHECK -> Succeed()
          :: else -> deposedAlive = HasOwner && head == Slot && IsMine; Restart()
          fi
       fi }
  od
}

#define IsIdle (my.role == Serving && !my.sending && (my.timer > 0 || NO_HEARTBEAT))
#define CountDown(t) t = (t > 0 -> t - 1 : 0)

active proctype Environment() {
  byte me;
  do
  :: d_step { lateSlot && MayBeFree(lateSlot) -> printf("a late put refills slot %d\n", lateSlot);
       Set(bucket[lateSlot], late.kind, late.author, late.state); lateSlot = 0; Set(late, 0, 0, 0) }
  :: d_step { head > 0 -> printf("tick\n");
       for (me : 0 .. SERVERS - 1) {
         stalled = stalled || HasOwner && bucket[head].author == me && !IsIdle;
         CountDown(my.lease); CountDown(my.nextLease); CountDown(my.timer)
       }
       me = 0 }
  od
}

/* The owner answers reads from memory while its lease holds, or if it finds no Fence in the bucket. */
#define FindsFence (bucket[Slot].kind == Fence || my.sending && bucket[Slot + 1].kind == Fence && !NO_SECOND_SLOT_CHECK)
#define IsOpen (my.role == Serving && (my.sending != Release || NO_STOP_BEFORE_RELEASE))
#define Answers (IsOpen && (my.lease > 0 || !FindsFence || NO_FENCE_CHECK))

/* A reader has listed n as the head, and gets it much later. It trusts a Snapshot or a Fence only if a second listing ends there too. */
#define Trusts(n) (bucket[n].kind == Records || bucket[n].kind == Release || n == head || NO_LIST_AFTER_READ)
#define AckedUpTo(n) (acked & ((2 << n) - 1))

active proctype Properties() {
  byte me, n;
  bool lostAck, staleRead, deletedNeeded;
  do
  :: d_step { head > 0 ->
       lostAck = (acked & ~bucket[head].state) != 0;
       for (me : 0 .. SERVERS - 1) { staleRead = staleRead || Answers && (acked & ~my.state) != 0 }
       for (n : 1 .. head) { staleRead = staleRead || Trusts(n) && (AckedUpTo(n) & ~bucket[n].state) != 0 }
       deletedNeeded = horizon > base;
       assert(!lostAck); assert(!staleRead); assert(!deposedAlive); assert(!deletedNeeded);
       me = 0; n = 0 }
  od
}
