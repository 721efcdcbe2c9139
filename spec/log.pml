/*
 * Fencing of one log segment on an object store (src/Woodpecker/Objects). Each block is one object, written with put-if-absent:
 *
 *   block        0       1          2
 *   old writer   acked   conflict   stored, but never acked
 *   new owner            Footer
 *
 * The metadata is linearizable, as ownership.pml shows. A process can freeze between any two steps. Each NO_ flag removes one safeguard.
 */
#ifndef BLOCKS
#define BLOCKS 2
#endif

mtype = { Block, Footer, Active, Completed, Sealed };

mtype bucket[BLOCKS + 1];                           /* 0 is an empty slot */

byte epoch;                                         /* the metadata; the old writer has epoch 0 */
mtype segment = Active;
byte length;                                        /* decided when the segment is completed */

byte acked, served;                                 /* the end of the blocks that were acked, and that were read */

inline PutIfAbsent(kind) {
  d_step { bucket[n] = (!bucket[n] || NO_CONDITIONAL_BLOCK -> kind : bucket[n]);
    printf("after a put, %d holds a ", n); printm(bucket[n]); printf("\n") }
}

/* The old writer uploads its blocks concurrently. Where this process blocks forever, the writer is fenced. */
active [BLOCKS] proctype Upload() {
  byte n = _pid;
  do
  :: PutIfAbsent(Block)                             /* the reply is lost, so it retries */
  :: atomic { bucket[n] != Footer || NO_CONDITIONAL_BLOCK -> PutIfAbsent(Block); break }
  od;
  epoch == 0 || NO_CHECK_AFTER_PUT;
  atomic { acked == n || NO_ORDERED_ACKS && acked < n -> acked = n + 1; printf("block %d is acked\n", n) }
  PutIfAbsent(Block)                                /* an earlier attempt arrives late */
}

/* Two successive owners, so that one can freeze during its recovery. */
active [2] proctype TakeOver() {
  byte term, n;
  atomic { epoch++; term = epoch; printf("owner %d raises the epoch\n", term) }
  segment == Active;
  do
  :: atomic { bucket[n] == Block -> n++ }
  :: bucket[n] == Footer || !bucket[n] && NO_FOOTER -> break
  :: !bucket[n] && !NO_FOOTER -> PutIfAbsent(Footer)
  od;
  atomic { epoch == term && segment == Active || NO_COMPARE_AND_SET ->
    length = n; segment = (segment == Active -> Completed : segment); printf("owner %d records length %d\n", term, n) }
}

/* Compaction publishes a sealed copy, and then deletes the blocks and the footer. */
active proctype Compact() {
  byte n;
  do
  :: atomic { segment == Completed -> segment = Sealed; printf("the segment is sealed\n") }
  :: atomic { segment == Sealed || segment == Completed && NO_SEAL_BEFORE_DELETE ->
       select (n : 0 .. BLOCKS); bucket[n] = 0; printf("%d is deleted\n", n); n = 0 }
  od
}

/* A reader in another process reads consecutive blocks, and then asks the metadata which of them it may serve. */
active proctype Read() {
  byte n;
  do
  :: atomic { bucket[n] == Block -> n++ }
  :: atomic { served = (segment == Active || bucket[n] == Footer && NO_CHECK_AFTER_READ -> n : length);
       printf("the reader serves %d blocks\n", served); break }
  od
}

active proctype Properties() {
  byte n;
  bool lostAck, phantomRead, deletedNeeded;
  do
  :: d_step { segment != Active ->
       lostAck = acked > length;
       phantomRead = served > length;
       for (n : 1 .. length) { deletedNeeded = deletedNeeded || segment == Completed && !bucket[n - 1] }
       assert(!lostAck); assert(!phantomRead); assert(!deletedNeeded);
       n = 0 }
  od
}
