// What `--prune` keeps of job queues. An application creates its queue's topics and stores their settings only once, so
// no file lists them, and a queue without them discards or rejects jobs.
import { type Configs, readConfigs } from '@streambus/admin'
import {
  DEAD_LETTER_SETTING,
  JOB_ID_PARTITIONS_SETTING,
  JOB_ID_WINDOW_SETTING,
  KEEP_JOBS_SETTING
} from '@streambus/protocol'
import type { Plan } from './plan.ts'

/** A topic or a group with an override of one of these belongs to a queue. */
const MARKS = [
  KEEP_JOBS_SETTING,
  JOB_ID_PARTITIONS_SETTING,
  JOB_ID_WINDOW_SETTING,
  'errors.deadletterqueue.group.enable',
  DEAD_LETTER_SETTING,
  'share.auto.offset.reset'
]
/** The other settings that `streambus/queue` stores. */
const STORED = /^(share\.|errors\.deadletterqueue\.|(retention\.ms|cleanup\.policy|max\.message\.bytes)$)/

function belongsToQueue(configs: Configs | undefined): boolean {
  return MARKS.some(name => configs?.get(name)?.isOwn === true)
}

/** Whether an override of a topic or a group, whose settings are `current`, belongs to a queue. */
export function isQueueSetting(name: string, current: Configs): boolean {
  return (MARKS.includes(name) || STORED.test(name)) && belongsToQueue(current)
}

/** Those of the topics that have jobs or dead letters. The check for protection reports an unreadable topic. */
export async function queueTopics({ target }: Plan, names: readonly string[]): Promise<Set<string>> {
  const topics = await readConfigs(target, 'topic', names, () => {})
  return new Set(names.filter(name => belongsToQueue(topics.get(name))))
}
