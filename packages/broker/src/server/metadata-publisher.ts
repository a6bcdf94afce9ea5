// Applies the metadata image to this broker: opens its partitions at startup, then applies each committed change.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { Commands } from '../controller/controller.ts'
import type { Coordinators } from '../coordinator/coordinators.ts'
import type { TopicImage } from '../metadata/image.ts'
import { ClusterEventLog, TopicLines } from '../observability/logs/cluster-events.ts'
import type { Log } from '../observability/logs/log.ts'
import type { PartitionSet } from '../replica/replica-manager.ts'
import { stepsUnless } from './startup/start-failure.ts'

export interface MetadataPublisherOptions {
  readonly clock: Clock
  readonly log: Log
  readonly nodeId: number
  readonly controller: Commands
  readonly partitions: PartitionSet
  readonly coordinators: Coordinators
  /** Called first for each change, so that dynamic settings take effect with the record that changed them. */
  readonly applySettings: () => void
}

export class MetadataPublisher {
  readonly #options: MetadataPublisherOptions
  /** The topics when `openPartitions` began. `start` catches up with the changes since then. */
  #opened: readonly TopicImage[] = []
  #events: ClusterEventLog | null = null

  constructor(options: MetadataPublisherOptions) {
    this.#options = options
  }

  /** Rejects with StartCancelled soon after `cancelled` is aborted. */
  async openPartitions(cancelled: AbortSignal | null): Promise<void> {
    const { clock, nodeId, controller, partitions } = this.#options
    const { image } = controller
    this.#opened = [...image.topics()]
    const names = this.#opened.map(({ name }) => name)
    await runSliced(clock, stepsUnless(cancelled, partitions.applySteps(image, names)))
    await runSliced(clock, stepsUnless(cancelled, partitions.straySteps(image)))
    await partitions.lateSyncs.over()
    await controller.assignDirectories(nodeId, partitions.takeAssignments())
  }

  start(): void {
    const { clock, log, nodeId, controller, partitions, coordinators, applySettings } = this.#options
    const { image } = controller
    const topicLines = new TopicLines(log.named('metadata'), image)
    const events = new ClusterEventLog(log.named('metadata'), clock, image)
    this.#events = events
    const onApplied = (): void => {
      coordinators.adopt()
      // Awaiting this would deadlock: the controller responds only after the current change has been applied.
      void controller.assignDirectories(nodeId, partitions.takeAssignments())
    }
    partitions.onReopened = onApplied
    controller.onImage(changed => {
      applySettings()
      topicLines.changed(changed, image)
      events.changed(changed)
      const applied = partitions.follow(image, changed)
      if (applied === null) onApplied()
      return applied?.then(onApplied) ?? null
    }, this.#opened)
    this.#opened = []
  }

  /** Logs the cluster events that are still being aggregated. */
  stop(): void {
    this.#options.partitions.onReopened = null
    this.#events?.close()
  }
}
