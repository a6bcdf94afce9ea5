// Stores a queue's `deduplicationWindow` option as a setting of its topic.
import { DUE_AHEAD_MS_MAX, Errors, JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { describeConfigs } from '../admin/configs.ts'
import { invalidOption } from '../check-options.ts'
import { QueueError } from './errors.ts'
import { isDenied } from './explain.ts'
import { millisecondsOf } from './options.ts'
import type { QueueClient } from './queue-client.ts'
import type { Duration } from './types.ts'

/** Null if the option is omitted. Throws TypeError and RangeError. */
export function deduplicationWindowOf(option: Duration | undefined): number | null {
  if (option === undefined) return null
  const windowMs = millisecondsOf('deduplicationWindow', option, DUE_AHEAD_MS_MAX)
  if (windowMs < 1000) throw invalidOption('deduplicationWindow', option, 'at least one second')
  return windowMs
}

/** Resolves once the topic's leaders have the setting. Only warns if the principal may not read it. */
export async function applyDeduplicationWindow(
  client: QueueClient,
  topic: string,
  windowMs: number,
  onWarning: (error: Error) => void
): Promise<void> {
  const { cluster } = client
  const resource = { type: 'topic', name: topic } as const
  const value = String(windowMs)
  const configs = await client.describe(resource)
  if (configs === null) {
    const reason = `deduplicationWindow is neither applied nor checked, and the setting of topic ${topic} applies`
    return onWarning(new QueueError('TOPIC_AUTHORIZATION_FAILED', `${reason}; grant DescribeConfigs on it`))
  }
  if (!configs.has(JOB_ID_WINDOW_SETTING)) {
    const reason = `deduplicationWindow needs the topic setting ${JOB_ID_WINDOW_SETTING}, which this broker lacks`
    throw new QueueError('UNSUPPORTED', `${reason}; remove the option, or use a current StreamBus broker`)
  }
  if (configs.get(JOB_ID_WINDOW_SETTING)?.value === value) return
  const retentionMs = Number(configs.get('retention.ms')?.value)
  if (retentionMs >= 0 && retentionMs < windowMs) {
    const reason = `topic ${topic} would delete job ids within the deduplicationWindow of ${value} ms`
    throw new QueueError('RETENTION_TOO_SHORT', `${reason}; raise its retention.ms from ${retentionMs}`)
  }
  await client
    .configure(resource, new Map([[JOB_ID_WINDOW_SETTING, value]]))
    .catch(error => Promise.reject(explained(error, `topic ${topic} needs ${JOB_ID_WINDOW_SETTING}=${value}`)))
  await client.retry(async () => {
    const leaderIds = (await cluster.topic(topic)).partitions.map(({ leaderId }) => leaderId)
    for (const nodeId of new Set(leaderIds.filter(leaderId => leaderId >= 0))) {
      const entry = (await describeConfigs(await cluster.node(nodeId), resource)).get(JOB_ID_WINDOW_SETTING)
      const detail = `broker ${nodeId} does not have ${JOB_ID_WINDOW_SETTING}=${value}`
      if (entry?.value !== value) throw new BrokerError(Errors.REQUEST_TIMED_OUT, `topic ${topic}`, detail)
    }
  })
}

function explained(cause: unknown, requirement: string): unknown {
  const remedy = 'an administrator must set that, or grant AlterConfigs on the topic'
  return isDenied(cause) ? new QueueError(cause.errorName, `${requirement}; ${remedy}`, { cause }) : cause
}
