import { AcknowledgeType, type ErrorName } from '@streambus/protocol'
import { expect, test } from 'vitest'
import type { AcknowledgementContent, QueueEvent } from './events.ts'
import { call, loggedJob, verdictOf } from './fixtures.ts'
import type { DeadLetter, Group, LoggedJob } from './groups.ts'
import { errorTextOf } from './jobs.ts'
import { checkGroup } from './oracle.ts'

const { accept, release, reject, renew } = AcknowledgeType
const GROUP: Group = {
  id: 'g',
  topic: { name: 't', id: '', partitionCount: 1, windowMs: 0 },
  lockMs: 100,
  jobMsMax: 0,
  isKeyOrdered: true,
  isDelayEnabled: true,
  isReadCommitted: true,
  hasDeadLetters: true,
  backoffMs: 20,
  keepsLocks: false,
  usesRetryError: true,
  rateLimit: null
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
  [offset, type, details]: [number, number, Partial<AcknowledgementContent>?],
  atMs: number,
  result: ErrorName | null = 'NONE'
): QueueEvent[] {
  const position = { partition: 0, offset }
  const sent: QueueEvent[] = [
    { kind: 'handled', groupId: 'g', ...position, atMs },
    { kind: 'sent', ...exchange(member, atMs), isClosing: false, acknowledgements: [{ ...position, type, ...details }] }
  ]
  return result === null
    ? sent
    : [...sent, { kind: 'received', ...exchange(member, atMs), results: { 0: result }, acquired: [] }]
}

function completed(member: string, offset: number, atMs: number): QueueEvent[] {
  return [...fetched(member, offset, atMs), ...acknowledged(member, [offset, accept], atMs + 5)]
}

/** The log has two jobs with one key; `first` changes the first one. */
function verdict(
  events: QueueEvent[][],
  first: Partial<LoggedJob> = {},
  letters: DeadLetter[] = [],
  settings: Partial<Group> = {}
): string {
  const log = [loggedJob(0, first), loggedJob(1)]
  const added = new Map([['job 1', { isAcknowledged: true, commitMs: 50 }]])
  return verdictOf(() => checkGroup({ group: { ...GROUP, ...settings }, added, log, letters, events: events.flat() }))
}

const FIRST = completed('a', 0, 10)
const SECOND = completed('b', 1, 500)
const LETTER: DeadLetter = { ...loggedJob(0), deliveryCount: 1, appendedMs: 30, errorMessage: null, errorStack: null }
const TAKEN = fetched('a', 0, 10)

test('a job must be accepted or dead-lettered, and an accept without a response may have been applied', () => {
  expect(verdict([FIRST, SECOND])).toBe('passes')
  expect(verdict([FIRST])).toBe('UNFINISHED')
  expect(verdict([TAKEN, acknowledged('a', [0, accept], 20, null), SECOND])).toBe('passes')
  expect(verdict([TAKEN, acknowledged('a', [0, accept], 20, 'INVALID_RECORD_STATE'), SECOND])).toBe('UNFINISHED')
  expect(verdict([FIRST.filter(({ kind }) => kind !== 'handled'), SECOND])).toBe('NOT_HANDLED')
})

test('a dead letter needs a cause and the content of its job, and holds back its key until it is written', () => {
  const rejected = [TAKEN, acknowledged('a', [0, reject], 20), SECOND]
  expect(verdict(rejected, {}, [LETTER])).toBe('passes')
  expect(verdict(rejected)).toBe('UNFINISHED')
  expect(verdict(rejected, {}, [{ ...LETTER, appendedMs: 600 }])).toBe('KEY_ORDER')
  expect(verdict(rejected, {}, [{ ...LETTER, value: 'other' }])).toBe('WRONG_RECORD')
  expect(verdict([TAKEN, SECOND], {}, [LETTER])).toBe('DEAD_LETTER')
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

function cancelled(result: boolean | null, atMs: number): QueueEvent[] {
  return [{ kind: 'cancel', partition: 0, offset: 0, ...call(result, atMs) }]
}

function started(atMs: number): QueueEvent[] {
  return [{ kind: 'started', groupId: 'g', partition: 0, offset: 0, atMs }]
}

test('after a confirmed cancellation a job neither starts, nor is delivered or dead-lettered', () => {
  expect(verdict([TAKEN, started(15), cancelled(true, 200), SECOND])).toBe('passes')
  expect(verdict([TAKEN, cancelled(true, 200), started(300), SECOND])).toBe('CANCELLED')
  expect(verdict([cancelled(true, 5), TAKEN, SECOND])).toBe('CANCELLED')
  expect(verdict([cancelled(true, 5), SECOND], {}, [LETTER])).toBe('CANCELLED')
})

test('a cancellation finishes only its own job, and only if it may have succeeded', () => {
  expect(verdict([cancelled(null, 5), SECOND])).toBe('passes')
  expect(verdict([cancelled(null, 5), FIRST, SECOND])).toBe('passes')
  expect(verdict([cancelled(false, 5), SECOND])).toBe('UNFINISHED')
  expect(verdict([cancelled(true, 5)])).toBe('UNFINISHED')
  expect(verdict([cancelled(true, 600), SECOND])).toBe('KEY_ORDER')
})

test('getJob finds each unfinished job, and no cancelled one', () => {
  const found = (state: string, atMs: number): QueueEvent[] => [
    { kind: 'lookup', partition: 0, offset: 0, ...call(state, atMs) }
  ]
  expect(verdict([found('ready', 5), FIRST, found('finished', 20), SECOND])).toBe('passes')
  expect(verdict([found('finished', 5), FIRST, SECOND])).toBe('LOOKUP')
  expect(verdict([cancelled(true, 5), found('ready', 20), SECOND])).toBe('CANCELLED')
})

test('a retry time replaces the backoff', () => {
  const retried = (retryDelayMs: number): QueueEvent[] => acknowledged('a', [0, release, { retryDelayMs }], 20)
  expect(verdict([TAKEN, retried(0), completed('c', 0, 25), SECOND])).toBe('passes')
  expect(verdict([TAKEN, retried(200), completed('c', 0, 100), SECOND])).toBe('BACKOFF')
})

test("a dead letter has its own job's error", () => {
  const errorMessage = errorTextOf(LETTER)
  const rejected = [TAKEN, acknowledged('a', [0, reject, { errorMessage }], 20, null), SECOND]
  expect(verdict(rejected, {}, [{ ...LETTER, errorMessage, errorStack: errorMessage }])).toBe('passes')
  expect(verdict(rejected, {}, [{ ...LETTER, errorMessage: 'other', errorStack: 'other' }])).toBe('ERROR_TEXT')
  expect(verdict(rejected, {}, [LETTER])).toBe('ERROR_TEXT')
})

test('with keepLocks a lock is exclusive without key order', () => {
  const events = [TAKEN, completed('c', 0, 100), SECOND]
  expect(verdict(events, {}, [], { isKeyOrdered: false })).toBe('passes')
  expect(verdict(events, {}, [], { isKeyOrdered: false, keepsLocks: true })).toBe('TWO_LOCKS')
})

test('each start needs a permit, and no window has more permits than the rate limit', () => {
  const permits = (count: number, atMs: number, limit = 2, windowMs = 100): QueueEvent[] => [
    { kind: 'permits', ...exchange('a', atMs), count, limit, windowMs }
  ]
  const limited = (...events: QueueEvent[][]): string =>
    verdict([FIRST, SECOND, ...events], {}, [], { rateLimit: { max: 2, per: 100 } })
  expect(limited(permits(2, 10), started(12), permits(1, 108))).toBe('passes')
  expect(limited(permits(2, 10), started(12), permits(1, 107))).toBe('RATE_LIMIT')
  expect(limited(permits(2, 10), permits(5, 50, 5, 20))).toBe('passes')
  expect(limited(permits(2, 10), permits(5, 50, 5, 20), permits(1, 80))).toBe('RATE_LIMIT')
  expect(limited(permits(1, 10), started(12), started(13))).toBe('RATE_LIMIT')
})

test('a moved job runs at its new time, and only a confirmed or unconfirmed move shortens a delay', () => {
  const moved = (runAtMs: number, result: 'moved' | 'running' | 'notFound' = 'moved'): QueueEvent[] => [
    { kind: 'move', partition: 0, offset: 0, runAtMs, ...call(result, 1, 3) }
  ]
  expect(verdict([moved(10), FIRST, SECOND], { dueMs: 400 })).toBe('passes')
  expect(verdict([moved(10, 'running'), FIRST, SECOND], { dueMs: 400 })).toBe('EARLY')
  expect(verdict([moved(100), FIRST, SECOND])).toBe('MOVED')
  expect(verdict([moved(0, 'notFound'), FIRST, SECOND])).toBe('LOOKUP')
})
