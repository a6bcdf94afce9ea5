// What the caller of a backup or a restore provides: progress reporting, and the broker's code for cluster metadata.

import type { Clock, Disk, Prng } from '@streambus/base'
import type { PartitionRemoteLog } from '@streambus/tiered-storage'

/** Reports how many more bytes were processed. Throws to cancel the task. */
export type OnBytes = (bytes: number) => void

/** The bytes that a task processes, and how many of them an earlier run has done. */
export interface TaskSize {
  readonly totalBytes: number
  readonly doneBytes?: number
}

export interface OutagePolicy {
  /** How long a request to an unavailable object store is retried. */
  readonly waitMs?: number | undefined
  /** Called before each retry. Throws to cancel the task. */
  readonly onRetry?: (error: Error, remainingMs: number) => void
}

export interface TaskHost {
  readonly clock: Clock
  /** Runs the long part of a task, which starts after the arguments are checked. */
  readonly withProgress: <T>(run: (onBytes: OnBytes) => Promise<T>, size?: TaskSize) => Promise<T>
  readonly outage?: OutagePolicy
}

/** Returns the store URLs in a remote segment's `origin`. */
export type UrlsOfOrigin = (origin: string) => readonly string[]

/** Reads the metadata in a copy of one broker's log directories. */
export interface CopiedMetadata {
  /**
   * Reads the remote logs, and whether the broker used an object store. Null if the directories were written by a
   * release that predates cluster support.
   */
  readRemote(
    directories: readonly string[]
  ): Promise<{ hadStore: boolean; logs: readonly PartitionRemoteLog[]; excludedTopics?: readonly string[] } | null>
  /** Adds `url` to each segment's `origin`, the list of object stores that may contain the segment. */
  withOrigin(logs: readonly PartitionRemoteLog[], url: string): readonly PartitionRemoteLog[]
  readonly urlsOf: UrlsOfOrigin
}

/** The metadata of the new cluster that a restore creates. */
export interface RestorePlan {
  /** The value of the clean shutdown marker in each restored log directory. */
  readonly cleanMarker: number
  /** The remote logs. Each segment's `origin` names the old cluster's object store, which contains the segment. */
  readonly remoteLogs: readonly PartitionRemoteLog[]
  readonly urlsOf: UrlsOfOrigin
  /** The SCRAM users of the old cluster. */
  readonly users: ReadonlySet<string>
  replicasOf(topicId: string, index: number): readonly number[]
  /** Writes and fsyncs one broker's metadata log and meta.properties files. */
  writeMetadata(
    nodeId: number,
    directories: readonly string[],
    io: { disk: Disk; clock: Clock; prng: Prng }
  ): Promise<void>
}

/** Plans the new cluster's metadata. The broker's `RestoreRequest` documents the request's fields. */
export type RestorePlanner<Plan extends RestorePlan> = (request: {
  readonly records: Uint8Array
  readonly brokerIds: readonly number[]
  readonly seed: string
  readonly origin: string | undefined
  readonly droppedUser: string | undefined
}) => Plan
