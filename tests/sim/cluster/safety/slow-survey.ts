// Delays the end of the controller's survey of a partition's logs, as a replica that is slow to report does.
import type { PartitionRef } from '../../../faults/safety/session.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { intercept, type WatchedBroker } from './rules/watched-broker.ts'

interface Hold {
  readonly partition: PartitionRef
  readonly onHeld: (reporterIds: readonly number[]) => void
  readonly released: Promise<void>
}

const holdsByCluster = new WeakMap<SimCluster, Hold>()

/** Holds the surveys that have at least two reports of the partition. `held` resolves with their broker ids. */
export function holdSurveys(cluster: SimCluster, partition: PartitionRef) {
  const [held, released] = [Promise.withResolvers<readonly number[]>(), Promise.withResolvers<void>()]
  holdsByCluster.set(cluster, { partition, onHeld: held.resolve, released: released.promise })
  const release = (): void => {
    holdsByCluster.delete(cluster)
    released.resolve()
  }
  return { held: held.promise, release }
}

/** Makes one broker process obey `holdSurveys`. */
export function applySurveyHolds({ cluster, peers }: Pick<WatchedBroker, 'cluster' | 'peers'>): void {
  intercept(peers, 'surveyLogs', async (survey, partitions) => {
    const reportsOf = await survey(partitions)
    const hold = holdsByCluster.get(cluster)
    const image = hold && cluster.partition(hold.partition)
    if (hold === undefined || image === undefined) return reportsOf
    const reporterIds = [...reportsOf(hold.partition.topic.id, image).keys()]
    if (reporterIds.length < 2) return reportsOf
    hold.onHeld(reporterIds)
    await hold.released
    // Continue only if the controller's process still runs.
    await new Promise<void>(resolve => void peers.replication.clock.after(0, resolve))
    return reportsOf
  })
}
