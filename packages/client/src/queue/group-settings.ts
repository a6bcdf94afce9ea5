// Translates a queue's options into the settings of its share group.
import { DELAY_MS_MAX } from '@streambus/protocol'
import type { Configs } from '../admin/configs.ts'
import { booleanOf, integerOf, millisecondsOf, textOf } from './options.ts'
import type { QueueOptions } from './types.ts'

export const RESET_SETTING = 'share.auto.offset.reset'
export const DELAY_SETTING = 'share.delay.enable'
export const DEAD_LETTER_SETTING = 'errors.deadletterqueue.topic.name'
const BACKOFF_SETTING = 'share.retry.backoff.ms'
const BACKOFF_MAX_SETTING = 'share.retry.backoff.max.ms'
/** The broker's default for share.retry.backoff.max.ms. */
const BACKOFF_MAX_MS = 300_000

export interface GroupSetting {
  readonly name: string
  readonly value: string
  /** The queue option that requires the setting. Null for a default, which does not override the group's own value. */
  readonly option: string | null
}

/** Throws TypeError and RangeError. */
export function groupSettings(queue: string, options: Omit<QueueOptions, 'codec'>): GroupSetting[] {
  const settings: GroupSetting[] = []
  const add = (option: string | null, name: string, value: string | number | boolean): void =>
    void settings.push({ option, name, value: String(value) })
  const { attempts, backoff, backoffMax, ordered, delays, deadLetter, lockDuration, keepLocks } = options
  add(null, RESET_SETTING, 'earliest')
  if (attempts !== undefined) add('attempts', 'share.delivery.count.limit', integerOf('attempts', attempts, 2))
  if (lockDuration !== undefined) {
    add('lockDuration', 'share.record.lock.duration.ms', millisecondsOf('lockDuration', lockDuration, DELAY_MS_MAX))
  }
  const backoffMs = backoff === undefined ? null : millisecondsOf('backoff', backoff, DELAY_MS_MAX)
  if (backoffMs !== null) add('backoff', BACKOFF_SETTING, backoffMs)
  if (backoffMax !== undefined) {
    add('backoffMax', BACKOFF_MAX_SETTING, millisecondsOf('backoffMax', backoffMax, DELAY_MS_MAX))
  } else if (backoffMs !== null && backoffMs > BACKOFF_MAX_MS) add(null, BACKOFF_MAX_SETTING, backoffMs)
  if (ordered !== undefined) add('ordered', 'share.key.ordering.enable', booleanOf('ordered', ordered))
  if (keepLocks !== undefined) add('keepLocks', 'share.lock.retention.enable', booleanOf('keepLocks', keepLocks))
  if (delays !== undefined) add('delays', DELAY_SETTING, booleanOf('delays', delays))
  if (deadLetter === false) add('deadLetter', DEAD_LETTER_SETTING, '')
  else if (deadLetter !== undefined) {
    add('deadLetter', DEAD_LETTER_SETTING, deadLetter === true ? `dlq.${queue}` : textOf('deadLetter', deadLetter))
    add(null, 'errors.deadletterqueue.copy.record.enable', true)
  }
  return settings
}

/** Whether the broker has the setting, and the queue may replace its current value. */
export function shouldApply({ name, option }: GroupSetting, currentConfigs: Configs): boolean {
  const entry = currentConfigs.get(name)
  if (entry === undefined) return false
  if (option !== null || !entry.isOwn) return true
  // A `backoff` option above the default maximum also sets share.retry.backoff.max.ms, to the same value. That is the
  // only group override that a queue default may replace.
  const isRaisedMax = name === BACKOFF_MAX_SETTING && Number(entry.value) > BACKOFF_MAX_MS
  return isRaisedMax && entry.value === currentConfigs.get(BACKOFF_SETTING)?.value
}

/** Whether the value turns a feature off, which is also how a broker without the feature behaves. */
export function isOff({ value }: GroupSetting): boolean {
  return ['', '0', 'false'].includes(value)
}
