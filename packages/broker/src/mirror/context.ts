// What the parts of the mirror share on one broker.
import type { Registry } from '@streambus/admin'
import type { Clock, Prng } from '@streambus/base'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import type { ClusterClient } from '@streambus/wire-client'
import type { ConfigValues } from '../config/schema.ts'
import type { TopicSettings } from '../config/topic.ts'
import { type ApiError, NO_ERROR } from '../controller/command-queue.ts'
import type { Commands } from '../controller/controller.ts'
import type { Coordinators } from '../coordinator/coordinators.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { DataAccess } from '../partition-access/cluster-access.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { MirrorLink, TopicMirror } from '../rpc/mirror/link-shapes.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'

export interface MirrorContext {
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly prng: Prng
  readonly log: Record<
    'info' | 'warn' | 'error',
    (message: string, fields: Record<string, string | number | Error>) => void
  >
  readonly settings: () => ConfigValues
  readonly settingsOf: (topic: TopicImage) => TopicSettings
  readonly image: MetadataImage
  readonly controller: Commands
  readonly isActiveController: () => boolean
  readonly partitions: ReplicaManager
  readonly coordinators: Coordinators
  readonly data: DataAccess
  readonly peers: OtherBrokers & { isUpToDate(): Promise<boolean> }
  /** The mirror's shared client of the source. Call it for each use, and do not close the client. */
  readonly source: (link: MirrorLink) => ClusterClient
  /** The SASL user with which that client has last connected, if any. */
  readonly sourceUser: (link: MirrorLink) => string | undefined
  /** The REST API at the mirror's `schemaRegistry` URL. */
  readonly sourceRegistry: (link: MirrorLink) => Promise<Registry>
  /** This cluster's schema registry. */
  readonly registry: Registry
}

export type MirroredTopic = TopicImage & { readonly mirror: TopicMirror }

export function topicsOf(image: MetadataImage, link: string): MirroredTopic[] {
  return [...image.topics()].filter((topic): topic is MirroredTopic => topic.mirror?.link === link)
}

/** Commits the records that `decide` derives from the current metadata. `decide` may run several times. */
export function changeMetadata(
  { controller }: Pick<MirrorContext, 'controller'>,
  decide: () => readonly MetadataRecord[] | ApiError
): Promise<ApiError> {
  return controller.execute(
    'change_mirror',
    () => {
      const plan = decide()
      return 'errorCode' in plan ? { records: [], respond: () => plan } : { records: plan, respond: () => NO_ERROR }
    },
    rejection => rejection
  )
}

/** Stops copying topics, by id. Skips a topic that is no longer being copied. */
export function failTopics(
  context: Pick<MirrorContext, 'controller' | 'image'>,
  failures: ReadonlyMap<string, NonNullable<TopicMirror['failure']>>
): Promise<ApiError> {
  return changeMetadata(context, () =>
    [...failures].flatMap(([topicId, failure]): MetadataRecord[] => {
      const mirror = context.image.topicById(topicId)?.mirror
      if (mirror?.state !== 'mirroring') return []
      return [{ type: 'mirror-topic', topicId, mirror: { ...mirror, state: 'failed', failure } }]
    })
  )
}
