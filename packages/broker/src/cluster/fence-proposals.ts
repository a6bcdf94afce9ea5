// Invalidates ISR proposals that may still reach the controller.
import { type ErrorName, errorByCode } from '@streambus/protocol'
import type { IsrChange } from '../controller/cluster-commands.ts'
import type { Commands } from '../controller/controller.ts'
import type { MetadataRecord } from '../metadata/records.ts'

/**
 * Bumps the partition epoch that each proposal is based on, unless it has changed already. This broker builds the
 * records itself, so controllers of earlier releases commit them too.
 */
export function fenceProposals(controller: Commands, proposals: readonly IsrChange[]): Promise<readonly ErrorName[]> {
  return controller.execute<readonly ErrorName[]>(
    'alter_in_sync',
    () => {
      const records = new Map<string, MetadataRecord>()
      for (const { topicId, index, partitionEpoch } of proposals) {
        const partition = controller.image.topicById(topicId)?.partitions[index]
        if (partition?.partitionEpoch !== partitionEpoch) continue
        const bumped = { ...partition, partitionEpoch: partitionEpoch + 1 }
        records.set(`${topicId}/${index}`, { type: 'partition', topicId, ...bumped })
      }
      return { records: [...records.values()], respond: () => proposals.map(() => 'NONE') }
    },
    ({ errorCode }) => proposals.map(() => errorByCode(errorCode).name)
  )
}
