// Decides what a request to create, change or remove a schedule writes, and enforces the limits.
import { isDeepStrictEqual } from 'node:util'
import type { ScheduleDefinition } from '@streambus/protocol'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { NEVER, parseCron } from './cron.ts'
import { changed, created, type Time, type Transition } from './schedule-state.ts'
import { type ScheduleKey, type ScheduleStore, sizeOf } from './schedule-store.ts'

const NAME_BYTES_MAX = 200
/** Each occurrence writes the job twice to `__consumer_offsets`. */
const JOB_BYTES_MAX = 64 * 1024
/** These limits apply to one group and topic, whose schedules are listed in one response. */
const QUEUE_SCHEDULES_MAX = 5_000
const QUEUE_BYTES_MAX = 16 * 1024 * 1024

/** A null definition removes the schedule. Returns null if nothing changes. Throws CoordinatorError. */
export function declared(
  store: ScheduleStore,
  key: ScheduleKey,
  definition: ScheduleDefinition | null,
  time: Time
): Transition | null {
  const before = store.get(key)?.value
  const isActive = before !== undefined && !before.isRemoved
  if (definition === null) return isActive ? changed(before, null, time) : null
  if (isActive && isDeepStrictEqual(before, { ...before, ...definition })) return null
  checkLimits(store, key, sizeOf(definition))
  checkTiming(definition, time.wallMs)
  return before === undefined ? created(definition, time) : changed(before, definition, time)
}

function checkLimits(store: ScheduleStore, key: ScheduleKey, sizeBytes: number): void {
  if (key.name === '' || Buffer.byteLength(key.name) > NAME_BYTES_MAX)
    throw new CoordinatorError('INVALID_REQUEST', `a schedule's name must have 1 to ${NAME_BYTES_MAX} bytes`)
  if (sizeBytes > JOB_BYTES_MAX) {
    const message = `the data, key and headers have ${sizeBytes} bytes, and the limit of a schedule is ${JOB_BYTES_MAX}`
    throw new CoordinatorError('MESSAGE_TOO_LARGE', message)
  }
  const others = store.active(key).filter(each => each.key.name !== key.name)
  const totalBytes = others.reduce((sum, each) => sum + each.sizeBytes, sizeBytes)
  if (others.length < QUEUE_SCHEDULES_MAX && totalBytes <= QUEUE_BYTES_MAX) return
  const limits = `a queue can have ${QUEUE_SCHEDULES_MAX} schedules, with ${QUEUE_BYTES_MAX} bytes in total`
  throw new CoordinatorError('POLICY_VIOLATION', `${limits}; remove some, or use another queue`)
}

function checkTiming(definition: ScheduleDefinition, nowMs: number): void {
  let problem = 'it matches no date'
  try {
    if (parseCron(definition)(nowMs) !== NEVER) return
  } catch (error) {
    // Keeps only the innermost of croner's nested messages.
    problem = (error as Error).message.replace(/^(.*Original error|Cron\w*): /, '')
  }
  const message = `the cron expression '${definition.cron}' in the time zone '${definition.timeZone}' is invalid`
  throw new CoordinatorError('INVALID_REQUEST', `${message}: ${problem}`.slice(0, 1_000))
}
