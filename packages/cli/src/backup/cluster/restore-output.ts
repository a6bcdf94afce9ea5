// The parts of the output that the kinds of restore, and their rehearsal, share.
import { type RestorePlan, urlsOf } from '@streambus/broker/restored-metadata'
import type { Io } from '../../io.ts'
import { printable } from '../../output/format.ts'
import type { SavedCluster } from './saved-cluster.ts'

export const OWN_STORE_FLAG = '--set remote.storage.url=NEW_URL'

export interface RemoteSummary {
  readonly remoteSegments: number
  readonly remoteBytes: number
  /** The URLs of the prefixes that hold the segments. */
  readonly origins: readonly string[]
}

export function remoteSummary({ remoteLogs }: Pick<RestorePlan, 'remoteLogs'>): RemoteSummary {
  const segments = remoteLogs.flatMap(({ log }) => log.segments)
  return {
    remoteSegments: segments.length,
    remoteBytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    origins: [...new Set(segments.flatMap(({ origin }) => (origin === undefined ? [] : urlsOf(origin))))]
  }
}

/** The JSON fields that describe the source. */
export function summaryOf({ location, createdAt, logs, cut }: SavedCluster, plan: RestorePlan): object {
  const ofCut = cut !== undefined && { cut: cut.name, ...remoteSummary(plan) }
  return { backup: location, createdAt, partitions: logs.length, ...ofCut }
}

export function printDamage({ stdout }: Io, damage: readonly string[]): void {
  for (const each of damage) stdout.line(`DAMAGED: ${printable(each)}`)
}

/** Explains OWN_STORE_FLAG. */
export function printStoreNotes({ stdout }: Io, { remoteSegments, origins }: RemoteSummary): void {
  stdout.line('NEW_URL must be an unused prefix: a restored cluster never writes to the old one')
  if (remoteSegments === 0) return
  const where = printable(origins.join(' and '))
  stdout.line(`keep ${where} readable until the brokers have copied its ${remoteSegments} remote segments to NEW_URL`)
}
