// What `--prune` keeps of job queues. An application stores its queue's settings only once, so no file lists them, and
// a queue without them discards failed jobs.
import { type Configs, readConfigs } from '@streambus/admin'
import { JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import type { Plan } from './plan.ts'

const ACCEPTS_DEAD_LETTERS = 'errors.deadletterqueue.group.enable'
const DEAD_LETTER_SETTINGS = /^errors\.deadletterqueue\.(topic\.name|copy\.record\.enable|group\.enable)$/
/** `streambus/queue` stores this in every group that it sets up. */
const RESET_SETTING = 'share.auto.offset.reset'

/** Whether an override of a topic or a group, whose settings are `current`, belongs to a queue. */
export function isQueueSetting(name: string, current: Configs): boolean {
  if (DEAD_LETTER_SETTINGS.test(name) || name === JOB_ID_WINDOW_SETTING) return true
  return name.startsWith('share.') && current.get(RESET_SETTING)?.isOwn === true
}

/** Those of the topics that accept dead letters. The check for protection reports an unreadable one. */
export async function deadLetterTopics({ target }: Plan, names: readonly string[]): Promise<Set<string>> {
  const topics = await readConfigs(target, 'topic', names, () => {})
  return new Set(names.filter(name => topics.get(name)?.get(ACCEPTS_DEAD_LETTERS)?.value === 'true'))
}
