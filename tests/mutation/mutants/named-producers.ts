// The named mutants of the responses to producers (pr). Each reverts a fix.
import type { NamedMutant } from './mutant.ts'

export const PRODUCER_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'pr1',
    name: 'a batch is a duplicate of one whose transaction was aborted',
    file: 'storage-log/src/producer/producer-state.ts',
    within: 'originalOffsetOf',
    text: 'entry.isInOpenTransaction(original)',
    replacement: 'true'
  },
  {
    id: 'pr2',
    name: 'a batch that reuses the sequence numbers of an aborted one is out of order',
    file: 'storage-log/src/producer/producer-state.ts',
    within: 'originalOffsetOf',
    text: 'entry.hasUsed(baseSequence)',
    replacement: 'false'
  },
  {
    id: 'pr3',
    name: 'the successor of a rejected batch reaches the log',
    file: 'handlers/rejected-batches.ts',
    within: 'check',
    text: 'isSuccessor(batch, rejection)',
    replacement: 'false'
  },
  {
    id: 'pr4',
    name: "a batch overtakes its producer's first one, which is in flight to the previous leader",
    file: 'handlers/rejected-batches.ts',
    within: 'mayOvertakeFirstBatch',
    text: 'batch.baseSequence === 0',
    replacement: 'true'
  },
  {
    id: 'pr5',
    name: 'a deposed leader acknowledges a transactional duplicate',
    file: 'handlers/batch-writes.ts',
    within: 'isDoubtfulDuplicate',
    text: 'leader.inSync !== null',
    replacement: 'false',
    cluster: ['transactions', 'partitions']
  },
  {
    id: 'pr6',
    name: 'other records with the sequence numbers of a stored batch are its duplicate',
    file: 'replica/duplicate-check.ts',
    within: 'checkDuplicate',
    text: 'baseOffset < 0',
    replacement: 'true'
  },
  {
    id: 'pr7',
    name: 'the controller replaces a live leader without a handover',
    file: 'controller/handovers.ts',
    within: 'prepare',
    text: 'unprepared.length === 0',
    replacement: 'true'
  },
  {
    id: 'pr8',
    name: 'a leader acknowledges uncommitted records during its handover',
    file: 'replica/leadership.ts',
    within: 'beginHandover',
    text: 'this.#handover ??= new Handover(this.replica.clock)',
    replacement: 'this.#handover = null'
  }
]
