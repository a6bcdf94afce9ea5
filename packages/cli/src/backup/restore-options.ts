// The options of `streambus restore`, and which of them fit each kind of backup.

import type { ClusterRestoreOptions } from '@streambus/backup'
import { CLEANUP_PAUSE, parsePause, TOPIC_SETTINGS } from '@streambus/broker/config'
import { NO_PAUSE } from '@streambus/broker/restored-metadata'
import type { Call } from '../io.ts'
import { UsageError } from '../usage-error.ts'

export interface RestoreOptions extends ClusterRestoreOptions {
  readonly progress?: boolean
  readonly cleanupPause?: string
  readonly list?: boolean
  readonly verify?: boolean
  readonly remoteStorageUrl?: string
}

const TARGET_OPTIONS = [
  'logDirs',
  'brokers',
  'nodeId',
  'restoreId',
  'dropUser',
  'cleanupPause',
  'remoteStorageUrl',
  'skipDamaged'
] as const

/** Throws UsageError for an option that is invalid or would have no effect. */
export function checkOptions({ io, options }: Call<RestoreOptions>, source: 'bucket' | 'cluster' | 'broker'): void {
  const reject = (names: readonly (keyof RestoreOptions)[], reason: string): void => {
    const option = names.find(name => options[name] !== undefined)
    if (option !== undefined) throw new UsageError(`--${option.replace(/[A-Z]/g, '-$&').toLowerCase()} ${reason}`)
  }
  const { cleanupPause = NO_PAUSE } = options
  const pause = parsePause(cleanupPause)
  if (pause !== null && 'endMs' in pause && pause.endMs <= io.clock.wallMs())
    reject(['cleanupPause'], `${cleanupPause} is in the past; use a later time, a duration or ${NO_PAUSE}`)
  if (cleanupPause !== NO_PAUSE && pause === null)
    reject(
      ['cleanupPause'],
      `is '${cleanupPause}'; expected ${NO_PAUSE}, ${TOPIC_SETTINGS[CLEANUP_PAUSE].setting.allowed}`
    )
  if (source !== 'bucket') reject(['at', 'list'], 'requires the URL of an object store: a backup directory has one cut')
  if (source !== 'bucket') reject(['skipDamaged'], 'requires the URL of an object store')
  if (options.nodeId !== undefined)
    reject(['skipDamaged'], 'cannot be combined with --node-id: the replicas could differ')
  if (source !== 'broker') reject(['remoteStorageUrl'], "is only for the backup of one broker's files")
  if (source === 'broker') {
    const remedy = 'restore without it, add the other brokers, and run `streambus cluster reassign`'
    reject(['brokers', 'nodeId', 'restoreId'], `requires a backup made with --cluster: ${remedy}`)
    reject(['dropUser'], 'requires a backup made with --cluster, or an object store')
  }
  if (options.list === true) reject([...TARGET_OPTIONS, 'at', 'verify'], 'cannot be combined with --list')
  if (options.verify === true) reject(TARGET_OPTIONS, 'cannot be combined with --verify, which restores nothing')
}
