// Builds the share partitions of a broker, and connects them to their coordinators and settings.
import type { Clock, Prng } from '@streambus/base'
import type { ConfigValues } from '../../config/schema.ts'
import { cachedShareGroupSettings } from '../../config/share-group.ts'
import type { Coordinators } from '../../coordinator/coordinators.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { SharePartitions } from '../../share/share-partitions.ts'
import type { ShareProbe } from '../../share/share-probe.ts'
import { StateClient } from '../../share/state-client.ts'
import type { DataAccess } from './data-access.ts'
import { createDeadLetterSink, type DeadLetterSinkOptions } from './dead-letters.ts'

/** The size limit of one share state write, which becomes one batch in the coordinator's log. */
const WRITE_BYTES_MAX = 128 * 1024

export interface ShareOptions extends DeadLetterSinkOptions {
  readonly clock: Clock
  readonly prng: Prng
  readonly partitions: PartitionSet
  readonly coordinators: Coordinators
  readonly data: DataAccess
  readonly probe: ShareProbe
  readonly settings: () => ConfigValues
}

export function createShares(options: ShareOptions): SharePartitions {
  const { clock, prng, partitions, coordinators, controller, data, settings } = options
  const store = new StateClient({
    clock,
    router: data.router,
    coordinatorOf: groupId => coordinators.groups.topic.coordinatorOf(groupId),
    load: (brokerId, request) => data.broker(brokerId)('loadShareState', [request]),
    write: (brokerId, writes) => data.broker(brokerId)('writeShareStates', [writes])
  })
  const settingsOf = cachedShareGroupSettings()
  return new SharePartitions({
    clock,
    prng,
    partitions,
    store,
    deadLetters: createDeadLetterSink(options),
    probe: options.probe,
    settingsOf: groupId => settingsOf(controller.image.configsOf('group', groupId), settings()),
    writeBytesMax() {
      const own = controller.image.configsOf('topic', coordinators.groups.topic.name).get('max.message.bytes')
      return Math.min(WRITE_BYTES_MAX, Number(own ?? settings()['message.max.bytes']) / 2)
    }
  })
}
