// Gives the console's planners access to job queues. A request runs on the leader or coordinator as the console's user,
// so that its ACLs, audit event and history are those of the same request from the CLI.
import { ChangeRejected } from '@streambus/admin/changes'
import type { QueueAccess } from '@streambus/admin/previews'
import type { Clock } from '@streambus/base'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { LocalConnection } from '../../net/pipeline/local-connection.ts'
import { metadataLevelOf, QUEUE_STATE_VERSION } from '../../rpc/table.ts'
import type { CoordinatorParts } from './coordinator-requests.ts'

export interface QueueAccessOptions extends Pick<QueueAccess, 'deadJobs'> {
  readonly broker: CoordinatorParts
  readonly image: MetadataImage
  readonly cluster: ClusterView
  readonly clock: Clock
  readonly connection: LocalConnection
  readonly user: { readonly principal: string; readonly host: string }
}

export function queueAccess(options: QueueAccessOptions): QueueAccess {
  const { broker, image, cluster, clock, connection, user, deadJobs } = options
  const forward = async (brokerId: number, frame: Buffer): Promise<Buffer> => {
    if (image.protocolVersion < QUEUE_STATE_VERSION) {
      const level = metadataLevelOf(QUEUE_STATE_VERSION)
      throw new ChangeRejected(`The console needs metadata.version ${level} for jobs and schedules. Use the CLI.`)
    }
    return Buffer.from(await broker.data.broker(brokerId)('forwardRequest', [{ ...user, frame }]))
  }
  return {
    clock,
    deadJobs,
    senderTo: brokerId => ({ send: (api, body) => connection.send(api, body, frame => forward(brokerId, frame)) }),
    coordinatorOf: groupId => broker.coordinators.groups.topic.coordinatorOf(groupId),
    configsOf: groupId => image.configsOf('group', groupId),
    async exists({ group, topic }) {
      const { value, missingBrokers } = await cluster.queue(group)
      if (value === null && missingBrokers.length > 0)
        throw new ChangeRejected(`The coordinator of queue ${group} is unavailable.`, 503)
      return value?.partitions.some(each => each.topic === topic) === true
    }
  }
}
