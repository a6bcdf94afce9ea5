// The state of the object store: remote logs, upload lag and the last cut (restore point of the continuous backup).
import type { MetadataImage } from '../metadata/image.ts'
import type { RemoteLog } from '../metadata/remote-table.ts'
import type { Replica } from '../replica/replica.ts'
import { metadataLevelOf, REMOTE_STORAGE_VERSION } from '../rpc/table.ts'

/** A backup is overdue after two intervals plus this grace period. The alert BackupStale uses the same limit. */
const BACKUP_GRACE_MS = 60_000

/** The data whose upload to the object store is due but not yet committed, and how long the oldest has been due. */
export interface UploadLag {
  readonly bytes: number
  readonly ms: number
}

/** The requests of one operation since the broker started, retries included. */
export interface RequestCounts {
  readonly operation: string
  readonly count: number
  readonly failed: number
  readonly bytes: number
}

export interface StoreView {
  /** `usable`, `checking`, `unconfigured`, `unreadable`, or the kind of the StoreError of the last check. */
  readonly state: string
  /** Null if the broker has no store URL, or the ACLs hide it from the caller. */
  readonly url: string | null
  /** The error of the last check, which may contain the URL. */
  readonly problem: string | null
  /** Present if the bucket is versioned: whether a lifecycle rule expires deleted objects, and after how many days. */
  readonly versioning?: { readonly lifecycle: string; readonly days: number | null } | undefined
  /** The interval of the continuous backup; 0 if it is off, and null if the broker has no store URL. */
  readonly backupIntervalMs: number | null
  readonly cacheBytes: number
  readonly requests: readonly RequestCounts[]
}

export interface RemoteSize {
  readonly sizeBytes: number
  readonly segments: number
  /** Segments that a restored cluster has yet to copy from the old cluster's object store location to its own. */
  readonly originSegments: number
}

export interface RemoteLogView extends RemoteSize {
  readonly localStartOffset: number
  /** Null if unknown, because the broker has no store URL or is a follower. */
  readonly uploadLag: UploadLag | null
}

export interface RemoteReport extends StoreView {
  /** The total upload lag of the partitions that the broker leads; null if unknown. */
  readonly uploadLag: UploadLag | null
}

export interface BackupView {
  /** The interval of the continuous backup; 0 if it is off, and null if unknown. */
  readonly intervalMs: number | null
  /** The time of the backup's latest restore point; null if there is none. */
  readonly lastCutMs: number | null
  readonly ageMs: number | null
  readonly isOverdue: boolean
}

export interface RemoteView {
  store(): StoreView
  /** The remote segments of the whole cluster, according to the metadata. */
  size(): RemoteSize
  /** The tiered partitions that this broker leads. Null while it may be fenced. */
  ledLogs(): readonly (RemoteLogView & { readonly topic: string })[] | null
  /** The state of the continuous backup. Without a restore point, its overdue time counts from `startedWallMs`. */
  backup(intervalMs: number | null, startedWallMs: number): BackupView
}

/** The state of tiered storage, whose implementation is loaded only if `remote.storage.url` is set. */
export interface RemoteSource {
  store(): StoreView
  /** Null if the partition is not tiered. */
  uploadLagOf(replica: Replica): UploadLag | null
}

export interface RemoteViewOptions {
  readonly image: Pick<MetadataImage, 'remote'>
  /** Null without `remote.storage.url`. */
  readonly source: RemoteSource | null
  readonly ledReplicas: () => readonly Replica[] | null
  readonly wallMs: () => number
}

export const UNCONFIGURED: StoreView = {
  state: 'unconfigured',
  url: null,
  problem: 'the cluster has an object store, but this broker has no remote.storage.url: set it as on the other brokers',
  backupIntervalMs: null,
  cacheBytes: 0,
  requests: []
}

/** A store that passes its check has the state `unreadable` while a remote segment has a problem. */
export function withUnreadable<View extends Pick<StoreView, 'state' | 'problem'>>(
  view: View,
  problem: string | null
): View {
  return problem === null || view.problem !== null ? view : { ...view, state: 'unreadable', problem }
}

/** Null if neither this broker nor the cluster's metadata has an object store. */
export function remoteViewOf({ image, source, ledReplicas, wallMs }: RemoteViewOptions): RemoteView | null {
  if (source === null && image.remote.store === null && image.remote.all().next().done === true) return null
  return {
    store: () => source?.store() ?? UNCONFIGURED,
    size: () => totalSize(Array.from(image.remote.all(), ({ log }) => sizeOf(log))),
    ledLogs: () =>
      ledReplicas()?.flatMap(replica => {
        const log = remoteLogViewOf(replica, source, true)
        return log === null ? [] : [{ ...log, topic: replica.topic }]
      }) ?? null,
    backup(intervalMs, startedWallMs) {
      const { store } = image.remote
      const lastCutMs = store?.isCutExpired === true ? null : (store?.lastCutMs ?? null)
      const waitedMs = Math.max(0, wallMs() - (lastCutMs ?? startedWallMs))
      const isOverdue = intervalMs !== null && intervalMs > 0 && waitedMs > 2 * intervalMs + BACKUP_GRACE_MS
      return { intervalMs, lastCutMs, ageMs: lastCutMs === null ? null : waitedMs, isOverdue }
    }
  }
}

/** Describes a partition's remote log; null if it is not tiered and has no remote segments. */
export function remoteLogViewOf(
  replica: Replica,
  source: RemoteSource | null,
  isLeader: boolean
): RemoteLogView | null {
  const lag = source?.uploadLagOf(replica) ?? null
  const { remote } = replica
  if (lag === null && (remote === null || remote.segments.length === 0)) return null
  return {
    ...(remote === null ? totalSize([]) : sizeOf(remote)),
    localStartOffset: replica.log.logStartOffset,
    uploadLag: isLeader && source !== null ? (lag ?? totalLag([])) : null
  }
}

export function remoteReportOf(view: RemoteView): RemoteReport {
  const store = view.store()
  const logs = store.url === null ? null : view.ledLogs()
  return { ...store, uploadLag: logs && totalLag(logs.map(({ uploadLag }) => uploadLag)) }
}

export function totalSize(sizes: readonly RemoteSize[]): RemoteSize {
  const sum = (name: keyof RemoteSize): number => sizes.reduce((total, size) => total + size[name], 0)
  return { sizeBytes: sum('sizeBytes'), segments: sum('segments'), originSegments: sum('originSegments') }
}

/** Sums the bytes and takes the longest time. Null if any lag is unknown. */
export function totalLag(lags: readonly (UploadLag | null)[]): UploadLag | null {
  const total = { bytes: 0, ms: 0 }
  for (const lag of lags) {
    if (lag === null) return null
    total.bytes += lag.bytes
    total.ms = Math.max(total.ms, lag.ms)
  }
  return total
}

/** A remote log is immutable, so its segments are counted once rather than at every scrape. */
const SIZE_CACHE = new WeakMap<RemoteLog, RemoteSize>()

function sizeOf(log: RemoteLog): RemoteSize {
  const { sizeBytes, segments } = log
  const size = SIZE_CACHE.get(log) ?? {
    sizeBytes,
    segments: segments.length,
    originSegments: segments.filter(({ origin }) => origin !== undefined).length
  }
  SIZE_CACHE.set(log, size)
  return size
}

/** Why the cluster's metadata.version does not allow an object store; null if it does. */
export function versionProblem(protocolVersion: number): string | null {
  if (protocolVersion >= REMOTE_STORAGE_VERSION) return null
  const feature = `metadata.version=${metadataLevelOf(REMOTE_STORAGE_VERSION)}`
  return `remote.storage.url needs ${feature}: upgrade all brokers, then run \`streambus feature set ${feature}\``
}
