import { AcknowledgeType, type ErrorName } from '@streambus/protocol'
import { expect, test } from 'vitest'
import type { Violation } from '../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import type { DeadLetter, Group, LoggedJob } from './groups.ts'
import { checkGroup } from './oracle.ts'

const { accept, release, reject, renew } = AcknowledgeType
const GROUP: Group = {
  id: 'g',
  topic: { name: 't', id: '', partitionCount: 1 },
  lockMs: 100,
  jobMsMax: 0,
  isKeyOrdered: true,
  isDelayEnabled: true,
  isReadCommitted: true,
  hasDeadLetters: true,
  backoffMs: 20
}

/** Every request takes 2 ms, and its send time is its sequence number. */
function exchange(memberId: string, sentMs: number) {
  return { groupId: 'g', memberId, sequence: sentMs, sentMs, receivedMs: sentMs + 2, error: 'NONE' } as const
}

function fetched(member: string, offset: number, atMs: number): QueueEvent[] {
  const acquired = [{ partition: 0, offset, deliveryCount: 1, value: `job ${offset}` }]
  return [{ kind: 'received', ...exchange(member, atMs), results: {}, acquired }]
}

/** `result` is null if there was no response. */
function acknowledged(
  member: string,
  [offset, type]: [number, number],
  atMs: number,
  result: ErrorName | null = 'NONE'
): QueueEvent[] {
  const position = { partition: 0, offset }
  const sent: QueueEvent[] = [
    { kind: 'handled', groupId: 'g', ...position, atMs },
    { kind: 'sent', ...exchange(member, atMs), isClosing: false, acknowledgements: [{ ...position, type }] }
  ]
  return result === null
    ? sent
    : [...sent, { kind: 'received', ...exchange(member, atMs), results: { 0: result }, acquired: [] }]
}

function completed(member: string, offset: number, atMs: number): QueueEvent[] {
  return [...fetched(member, offset, atMs), ...acknowledged(member, [offset, accept], atMs + 5)]
}

/** The log has two jobs with one key; `first` changes the first one. */
function verdict(events: QueueEvent[][], first: Partial<LoggedJob> = {}, letters: DeadLetter[] = []): string {
  const log = [0, 1].map(offset => ({
    partition: 0,
    offset,
    key: 'k',
    value: `job ${offset}`,
    isAborted: false,
    dueMs: 0,
    ...(offset === 0 && first)
  }))
  const added = new Map([['job 1', { isAcknowledged: true, commitMs: 50 }]])
  try {
    checkGroup({ group: GROUP, added, log, letters, events: events.flat() })
    return 'passes'
  } catch (error) {
    return (error as Violation).invariant
  }
}

const FIRST = completed('a', 0, 10)
const SECOND = completed('b', 1, 500)
const TAKEN = fetched('a', 0, 10)

test('a job must be accepted or dead-lettered, and an accept without a response may have been applied', () => {
  expect(verdict([FIRST, SECOND])).toBe('passes')
  expect(verdict([FIRST])).toBe('UNFINISHED')
  expect(verdict([TAKEN, acknowledged('a', [0, accept], 20, null), SECOND])).toBe('passes')
  expect(verdict([TAKEN, acknowledged('a', [0, accept], 20, 'INVALID_RECORD_STATE'), SECOND])).toBe('UNFINISHED')
  expect(verdict([FIRST.filter(({ kind }) => kind !== 'handled'), SECOND])).toBe('NOT_HANDLED')
})

test('a dead letter needs a cause and the content of its job, and holds back its key until it is written', () => {
  const letter = { partition: 0, offset: 0, key: 'k', value: 'job 0', deliveryCount: 1, appendedMs: 30 }
  const rejected = [TAKEN, acknowledged('a', [0, reject], 20), SECOND]
  expect(verdict(rejected, {}, [letter])).toBe('passes')
  expect(verdict(rejected)).toBe('UNFINISHED')
  expect(verdict(rejected, {}, [{ ...letter, appendedMs: 600 }])).toBe('KEY_ORDER')
  expect(verdict(rejected, {}, [{ ...letter, value: 'other' }])).toBe('WRONG_RECORD')
  expect(verdict([TAKEN, SECOND], {}, [letter])).toBe('DEAD_LETTER')
})

test('only a fetch that was sent after the confirmation counts as a redelivery', () => {
  expect(verdict([FIRST, fetched('c', 0, 16), SECOND])).toBe('passes')
  expect(verdict([FIRST, fetched('c', 0, 18), SECOND])).toBe('REDELIVERED')
})

test('the jobs of a key are delivered in order', () => {
  expect(verdict([completed('a', 0, 600), SECOND])).toBe('KEY_ORDER')
  const inDoubt = acknowledged('a', [0, accept], 20, null)
  expect(verdict([TAKEN, inDoubt, SECOND, completed('c', 0, 600)])).toBe('KEY_ORDER')
})

test('a lock is exclusive until it expires, and a renewal extends it', () => {
  expect(verdict([TAKEN, completed('c', 0, 110), SECOND])).toBe('passes')
  expect(verdict([TAKEN, completed('c', 0, 100), SECOND])).toBe('TWO_LOCKS')
  expect(verdict([TAKEN, acknowledged('a', [0, renew], 80), completed('c', 0, 110), SECOND])).toBe('TWO_LOCKS')
})

test('delays, backoff and transactions hold a job back', () => {
  expect(verdict([FIRST, SECOND], { dueMs: 13 })).toBe('EARLY')
  const released = acknowledged('a', [0, release], 20)
  expect(verdict([TAKEN, released, completed('c', 0, 28), SECOND])).toBe('passes')
  expect(verdict([TAKEN, released, completed('c', 0, 25), SECOND])).toBe('BACKOFF')
  expect(verdict([SECOND], { isAborted: true })).toBe('passes')
  expect(verdict([FIRST, SECOND], { isAborted: true })).toBe('ABORTED')
  expect(verdict([FIRST, completed('b', 1, 30)])).toBe('ABORTED')
})
