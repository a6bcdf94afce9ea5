// The context that the continuous backup and its garbage collector share during one term of the active controller.

import type { Clock, Prng } from '@streambus/base'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { TopicSettings } from '../../config/topic.ts'
import type { Commands } from '../../controller/controller.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { RpcRequest, RpcResponse } from '../../rpc/table.ts'
import type { RemoteReporter } from '../remote-reporter.ts'
import type { SuspectSegment } from '../segment-check.ts'
import type { VerifiedStore } from '../stores.ts'
import type { BackupRpcs } from './backup-source.ts'

export type CallBroker = <Name extends keyof BackupRpcs>(
  brokerId: number,
  name: Name,
  ...request: RpcRequest<Name> & unknown[]
) => Promise<RpcResponse<Name>>

export interface ControllerTerm extends VerifiedStore {
  /** Raft's term. */
  readonly number: number
  readonly image: MetadataImage
  /** A clock with the cluster's wall time. */
  readonly clock: Clock
  /** The age of a wall time, without the cluster's downtime. */
  readonly runningMsSince: (wallMs: number) => number
  readonly prng: Prng
  readonly reporter: RemoteReporter
  readonly suspectSegment: SuspectSegment
  readonly config: Config
  readonly settings: () => ConfigValues
  readonly settingsOf: (topic: TopicImage) => TopicSettings
  readonly controller: Pick<Commands, 'image' | 'execute'>
  /** Sends a backup RPC to any broker, including this one. Error messages name the broker. */
  readonly call: CallBroker
  /** False once this broker knows that the term is over. */
  readonly isCurrent: () => boolean
  /** Rejects unless the quorum confirms that the term had not ended at the time of the call. */
  readonly confirm: () => Promise<void>
}

/** Like Promise.all, but waits for every promise to settle before it rejects. */
export async function allSettled<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}
