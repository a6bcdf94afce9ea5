// A queue's repeating jobs: converts the options, results and errors of the schedule requests.
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { alterSchedule, listSchedules, type ScheduleQueue } from '../admin/schedules.ts'
import { checkNames } from '../check-options.ts'
import { OPTION_HINTS } from './bullmq.ts'
import { cronAmbiguity, nativeCron } from './cron-dialects.ts'
import { QueueError } from './errors.ts'
import { isDenied, messageOf, toQueueError } from './explain.ts'
import { booleanOf, headersOf, textOf } from './options.ts'
import type { QueueClient } from './queue-client.ts'
import type { QueueSetup } from './queue-setup.ts'
import type { DeclaredSchedule, Schedule, ScheduleOptions } from './schedule-types.ts'
import type { Codec } from './types.ts'
import { zoneAmbiguity } from './zone-names.ts'

const OPTION_NAMES: readonly (keyof ScheduleOptions)[] = [
  'cron',
  'timeZone',
  'data',
  'key',
  'headers',
  'skipIfUnfinished'
]

interface ScheduleContext<Data> extends ScheduleQueue {
  readonly client: QueueClient
  readonly setup: QueueSetup
  readonly codec: Codec<Data>
}

export async function declareSchedule<Data>(
  context: ScheduleContext<Data>,
  name: string,
  options: ScheduleOptions<Data>
): Promise<DeclaredSchedule> {
  textOf("the schedule's name", name)
  checkNames('schedule', options, OPTION_NAMES, OPTION_HINTS)
  const { cron, timeZone = 'UTC', data = null, key = null, headers, skipIfUnfinished = false } = options
  const definition = {
    cron: nativeCron(textOf('cron', cron)),
    timeZone: textOf('timeZone', timeZone),
    key: key === null ? null : Buffer.from(textOf('key', key)),
    value: Buffer.from(context.codec.encode(data as Data)),
    headers: headersOf(headers),
    skipIfUnfinished: booleanOf('skipIfUnfinished', skipIfUnfinished)
  }
  // A translated expression names its dialect, so only the typed text can be ambiguous.
  const ambiguity = cronAmbiguity(cron) ?? zoneAmbiguity(timeZone)
  // Allow a name such as Etc/GMT+1, which a machine can report as its own zone.
  const isRejected = cronAmbiguity(cron) !== null || !timeZone.startsWith('Etc/')
  // The CLI and the alerts find a queue's topic through the group's offsets, which a producer's setup may not create.
  const setup = context.setup.runWithGroup()
  const declare = async (cluster: ClusterClient): Promise<{ readonly nextMs: number }> => {
    if (ambiguity !== null && isRejected && !(await mayBeStored(cluster, context, { name, ...definition })))
      throw new QueueError('INVALID_REQUEST', ambiguity)
    return alterSchedule(cluster, context, name, definition)
  }
  const { nextMs } = await request(context, declare, setup)
  if (ambiguity !== null) process.emitWarning(`schedule ${name} has the first of two readings: ${ambiguity}`)
  return { name, nextRunAt: new Date(nextMs) }
}

/**
 * Whether the schedule already has this timing, or the user may not check that. An ambiguous timing is then accepted,
 * so that an existing application still starts.
 */
async function mayBeStored(
  cluster: ClusterClient,
  queue: ScheduleQueue,
  { name, cron, timeZone }: Pick<Schedule, 'name' | 'cron' | 'timeZone'>
): Promise<boolean> {
  try {
    const stored = (await listSchedules(cluster, queue)).find(each => each.name === name)
    return stored?.cron === cron && stored.timeZone === timeZone
  } catch (error) {
    if (isDenied(error)) return true
    throw error
  }
}

export async function removeSchedule<Data>(context: ScheduleContext<Data>, name: string): Promise<boolean> {
  textOf("the schedule's name", name)
  return (await request(context, cluster => alterSchedule(cluster, context, name, null))).isChanged
}

export async function readSchedules<Data>(context: ScheduleContext<Data>): Promise<Schedule<Data>[]> {
  const schedules = await request(context, cluster => listSchedules(cluster, context))
  return schedules.map(({ name, cron, timeZone, key, value, headers, skipIfUnfinished, nextMs, error, ...skips }) => ({
    name,
    cron,
    timeZone,
    data: decode(context.codec, name, value),
    key: key?.toString() ?? null,
    headers: Object.fromEntries(headers.map(header => [header.key, header.value.toString()])),
    ...(skipIfUnfinished && { skipIfUnfinished }),
    ...(skips.skippedCount > 0 && { skipped: { count: skips.skippedCount, since: new Date(skips.skippedSinceMs) } }),
    nextRunAt: new Date(nextMs),
    error
  }))
}

function decode<Data>(codec: Codec<Data>, name: string, value: Buffer): Data {
  try {
    return codec.decode(value)
  } catch (cause) {
    throw new QueueError('UNDECODABLE', `the data of schedule ${name} cannot be decoded: ${messageOf(cause)}`, {
      cause
    })
  }
}

async function request<Data, T>(
  { client, setup }: ScheduleContext<Data>,
  send: (cluster: ClusterClient) => Promise<T>,
  ready: Promise<void> = setup.run()
): Promise<T> {
  try {
    await ready
    return await client.retry(() => send(client.cluster))
  } catch (cause) {
    if (cause instanceof BrokerError && cause.errorName === 'UNSUPPORTED_VERSION')
      throw new QueueError('UNSUPPORTED', cause.message, { cause })
    if (!isDenied(cause)) throw toQueueError(cause)
    const hint =
      'changing a schedule requires Write on the topic and Read on the group, ' +
      'and listing schedules requires Read on the topic and Describe on the group'
    throw new QueueError(cause.errorName, `${cause.message}; ${hint}`, { cause })
  }
}
