// Checks the number and form of a call's arguments, because JavaScript drops surplus ones without an error.
import { types } from 'node:util'
import { JOB_NAME_HINT } from './bullmq.ts'

type Arguments = ArrayLike<unknown>

interface Signature {
  readonly parameters: readonly string[]
  /** What to write instead of BullMQ's form of the call. */
  readonly hint?: string
  /** Recognizes BullMQ's form where the number of arguments does not show it. */
  readonly isForeign?: (args: Arguments) => boolean
}

const BULLMQ_STATE = /^(active|completed|delayed|failed|paused|prioritized|wait|waiting|waiting-children)$/

const SIGNATURES = {
  Queue: {
    parameters: ['name', 'options'],
    hint:
      "pass options such as { bootstrap: 'host:9092', attempts: 3, backoff: '1s', backoffMax: '1m' }, in which " +
      'backoff is a duration that doubles up to backoffMax, and start a worker with queue.work(handler)',
    isForeign: args => isObject(args[1]) && isObject(Reflect.get(args[1], 'backoff'))
  },
  add: {
    parameters: ['data', 'options'],
    hint: JOB_NAME_HINT,
    // Detects `add(name, data)` also if a wrapper passes undefined options, or if the data is a Date or a Map.
    isForeign: args => typeof args[0] === 'string' && (args.length > 2 || !isOptions(args[1]))
  },
  work: {
    parameters: ['handler', 'options'],
    hint: 'the handler is a function, not a name or a file, and receives every job of the queue',
    isForeign: args => typeof args[0] !== 'function'
  },
  schedule: { parameters: ['name', 'options'], hint: "the job's data is an option: schedule(name, { cron, data })" },
  unschedule: { parameters: ['name'] },
  schedules: { parameters: [], hint: 'it returns all schedules', isForeign: args => typeof args[0] === 'number' },
  getJob: { parameters: ['job'] },
  findJob: { parameters: ['job'] },
  listJobs: {
    parameters: ['options'],
    hint: "write listJobs({ state: 'dead', limit, cursor })",
    isForeign: args => !isObject(args[0]) || Array.isArray(args[0])
  },
  retry: { parameters: ['jobs'], hint: 'pass a job or an array, or call retryAll()', isForeign: args => !args[0] },
  discard: { parameters: ['jobs'], hint: 'pass a job or an array, or call discardAll()', isForeign: args => !args[0] },
  retryAll: { parameters: [], hint: 'retry(jobs) retries selected jobs', isForeign: args => args[0] !== undefined },
  discardAll: {
    parameters: [],
    hint: 'discard(jobs) discards selected jobs',
    isForeign: args => args[0] !== undefined
  },
  deadCount: { parameters: [] },
  pause: { parameters: [], hint: 'it pauses all workers of the group', isForeign: args => args[0] === true },
  resume: { parameters: [] },
  isPaused: { parameters: [] },
  cancel: { parameters: ['job'] },
  move: {
    parameters: ['job', 'options'],
    hint: 'write move(job, { delay }) or move(job, { runAt })',
    isForeign: args => typeof args[1] === 'number'
  },
  counts: {
    parameters: [],
    hint: 'it counts the unfinished jobs of every state, and no completed or failed ones; deadCount() counts the failed ones',
    isForeign: args => typeof args[0] === 'string' && BULLMQ_STATE.test(args[0])
  },
  ready: { parameters: [] },
  close: {
    parameters: ['options'],
    hint: 'write close({ timeout: 0 }) to abort the running jobs, or close() to wait for them',
    isForeign: args => typeof args[0] === 'boolean'
  }
} satisfies Record<string, Signature>

const warnedMethods = new Set<string>()

/** Throws TypeError. A method without parameters may be a callback, as in `.then`, so it only warns, once. */
export function checkArguments(method: keyof typeof SIGNATURES, args: Arguments): void {
  const { parameters, hint, isForeign }: Signature = SIGNATURES[method]
  if ((method === 'add' || parameters.length === 1) && isIteration(args)) return
  const isForeignCall = isForeign?.(args) === true
  if (!isForeignCall && !hasSurplus(args, parameters.length)) return
  const call = `${method}(${parameters.join(', ')})`
  // The message omits the values, which may be secrets or personal data.
  const given = Array.from(args, each => (each === null ? 'null' : typeof each)).join(', ')
  const message = `${call} was called with (${given})${hint === undefined ? '' : `; ${hint}`}`
  if (isForeignCall || parameters.length > 0) throw new TypeError(message)
  if (!warnedMethods.has(method)) process.emitWarning(`${message}; the arguments have no effect`)
  warnedMethods.add(method)
}

/** Whether `map` or `forEach` passed the arguments: an item, its index or key, and the collection. */
export function isIteration(args: Arguments): boolean {
  if (args.length !== 3) return false
  const [item, key, items] = Array.from(args)
  if (Array.isArray(items)) return typeof key === 'number' && key in items && Object.is(items[key], item)
  if (types.isMap(items)) return items.has(key) && Object.is(items.get(key), item)
  return types.isSet(items) && Object.is(key, item) && items.has(item)
}

/** If the data of `add` is a string, invalid options may be the data of BullMQ's `add(name, data)`. */
export function withJobNameHint(error: unknown, args: Arguments): unknown {
  if (!(error instanceof TypeError) || typeof args[0] !== 'string' || args.length < 2) return error
  return new TypeError(`${error.message}. If the first argument is a job name: ${JOB_NAME_HINT}`, { cause: error })
}

function hasSurplus(args: Arguments, count: number): boolean {
  // `Array.from` and libraries such as p-map pass an item and only its index.
  if (count === 1 && args.length === 2 && Number.isInteger(args[1])) return false
  return args.length > count && Array.from(args).some((each, index) => index >= count && each !== undefined)
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

function isOptions(value: unknown): boolean {
  return value === undefined || Object.prototype.toString.call(value) === '[object Object]'
}
