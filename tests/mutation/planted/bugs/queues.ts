// Planted bugs in share groups, which the queue simulation must detect unless they name another test.
import type { Bug } from '../bug.ts'

function bug(id: string, name: string, file: string, edit: Bug['edits'][number]): Bug {
  return {
    id,
    name,
    file: `packages/broker/src/${file}`,
    edits: [edit],
    test: 'tests/sim/cluster/workloads/queues/planted.test.ts'
  }
}

/** Needs a race that none of the chosen seeds has, so a scripted test of the broker must detect it. */
function rareBug(test: string, ...what: Parameters<typeof bug>): Bug {
  return { ...bug(...what), test: `packages/broker/test/${test}` }
}

export const QUEUE_BUGS: readonly Bug[] = [
  bug('q1', 'an acknowledgement is confirmed before the state is committed', 'handlers/share/share-request.ts', [
    '(await queue.commit()) ?? rejection',
    'rejection'
  ]),
  bug('q2', 'jobs are delivered before their locks are committed', 'handlers/share/share-fetch-call.ts', [
    'queue.commit().then(error => ({ id, result: error ?? result }))',
    'Promise.resolve({ id, result })'
  ]),
  rareBug(
    'coordinator/group/share-state/share-state-manager.test.ts',
    'q3',
    'the coordinator accepts writes from a replaced owner',
    'coordinator/group/share-state/share-state-manager.ts',
    ['state?.ownerId !== write.ownerId || write.sequence > state.sequence + 1', 'state === undefined']
  ),
  bug('q4', 'a job is finished before its dead letter is durable', 'share/dead-letter-relay.ts', [
    'await sink.write(name, letters)',
    '(void sink.write(name, letters), letters.map(() => null))'
  ]),
  bug('q5', 'a failover releases the locks of a key-ordered group', 'share/delivery-state.ts', [
    'if (isFirstOfKey && keepsLocks(this.#options.settings())) return this.renew(record)',
    ''
  ]),
  bug('q6', 'a disconnect releases the locks of a key-ordered group', 'share/share-partition.ts', [
    ' || (isDisconnect && keepsLocks(this.#settings))',
    ''
  ]),
  bug('q7', 'a failover ends the delay of a job', 'share/in-flight-record.ts', [
    'flags & IS_DELAYED ? sinceMs : 0',
    '0'
  ]),
  bug('q8', 'a read_committed group gets aborted jobs', 'share/dispatcher.ts', [
    'log.from(delivery.nextOffset, settings().isReadCommitted)',
    'log.from(delivery.nextOffset, false)'
  ]),
  bug('q9', 'a new leader does not know the earlier job ids', 'job-ids/id-index.ts', [
    'offsetForTimestamp(replica, oldestTimestamp)?.offset ?? ',
    ''
  ]),
  rareBug(
    'coordinator/group/schedules/occurrence-appender.test.ts',
    'q10',
    'a retry adds an occurrence again',
    'coordinator/group/schedules/occurrence-appender.ts',
    ['request.dueMs.filter(ms => !added.has(ms))', 'request.dueMs']
  ),
  bug('q11', 'a change of a schedule drops its pending occurrences', 'coordinator/group/schedules/schedule-state.ts', [
    'isRemoved: definition === null,',
    'isRemoved: definition === null, dueMs: [], ...NO_TARGET,'
  ]),
  rareBug(
    'share/record-control.test.ts',
    'q12',
    'a job is cancelled although a worker that lost its lock may run it',
    'share/delivery-state.ts',
    ['record.mayBeHeld || ', '']
  )
]
