// Applies the metadata image to this broker: opens its partitions at startup, then applies each committed change.

import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { DirectoryAssignment, MetadataImage, TopicImage } from './image.ts'

// These are structural types, because the metadata layer must not import the subsystems above it.
interface LocalReplicas {
  readonly recoverySyncs: { whenDurable(): Promise<void> | null }
  onReopened: (() => void) | null
  applySteps(image: MetadataImage, topics: Iterable<string>): Iterable<void>
  cleanUpDirectories(image: MetadataImage): Iterable<void>
  applyDelta(image: MetadataImage, topics: ReadonlySet<string>): Promise<void> | null
  applyRolesEarly(image: MetadataImage, topics: Iterable<string>, onApplied: () => void): void
  takeAssignments(): readonly DirectoryAssignment[]
}

export interface MetadataPublisherOptions {
  readonly clock: Clock
  readonly nodeId: number
  readonly controller: {
    readonly image: MetadataImage
    onImage(
      listener: (
        changedTopics: ReadonlySet<string>,
        image: MetadataImage,
        onLaterChange?: (handler: (changedTopics: readonly string[]) => void) => void
      ) => Promise<void> | null,
      knownTopics: readonly TopicImage[]
    ): void
    assignDirectories(nodeId: number, assignments: readonly DirectoryAssignment[]): Promise<unknown>
  }
  readonly partitions: LocalReplicas
  readonly coordinators: { onLeadershipChange(): void }
  /** Called before the rest of each metadata change is applied, so that new dynamic settings already apply to it. */
  readonly applySettings: () => void
  /** Called after each change of the image. */
  readonly onChanged?: () => void
}

/** Logs metadata changes. `close` writes the events that are still being aggregated. */
export interface MetadataChangeLog {
  changed(topicNames: ReadonlySet<string>): void
  close(): void
}

export class MetadataPublisher {
  readonly #options: MetadataPublisherOptions
  /** The topics when `openPartitions` began. `start` catches up with the changes since then. */
  #initialTopics: readonly TopicImage[] = []
  #events: MetadataChangeLog | null = null

  constructor(options: MetadataPublisherOptions) {
    this.#options = options
  }

  /** `checkCancelled` is called after each step, and throws to abort the startup. */
  async openPartitions(checkCancelled: () => void): Promise<void> {
    const { clock, nodeId, controller, partitions } = this.#options
    const { image } = controller
    this.#initialTopics = [...image.topics()]
    const names = this.#initialTopics.map(({ name }) => name)
    await runSliced(clock, withCancellation(checkCancelled, partitions.applySteps(image, names)))
    await runSliced(clock, withCancellation(checkCancelled, partitions.cleanUpDirectories(image)))
    await partitions.recoverySyncs.whenDurable()
    await controller.assignDirectories(nodeId, partitions.takeAssignments())
  }

  start(events: MetadataChangeLog): void {
    const { nodeId, controller, partitions, coordinators, applySettings } = this.#options
    const { image } = controller
    this.#events = events
    const onApplied = (): void => {
      coordinators.onLeadershipChange()
      // Awaiting this would deadlock: the controller responds only after the current change has been applied.
      void controller.assignDirectories(nodeId, partitions.takeAssignments())
    }
    partitions.onReopened = onApplied
    const applyRolesEarly = (changedTopics: readonly string[]): void => {
      applySettings()
      partitions.applyRolesEarly(image, changedTopics, () => coordinators.onLeadershipChange())
    }
    controller.onImage((changedTopics, _, onLaterChange) => {
      applySettings()
      events.changed(changedTopics)
      this.#options.onChanged?.()
      const completion = partitions.applyDelta(image, changedTopics)
      if (completion === null) onApplied()
      // A failover must not wait for the files of a large topic.
      else onLaterChange?.(applyRolesEarly)
      return completion?.then(onApplied) ?? null
    }, this.#initialTopics)
    this.#initialTopics = []
  }

  /** Logs the cluster events that are still being aggregated. */
  stop(): void {
    this.#options.partitions.onReopened = null
    this.#events?.close()
  }
}

/** Wraps `steps` with a cancellation check after each step. */
function* withCancellation(checkCancelled: () => void, steps: Iterable<void>): Generator<void, void> {
  for (const _ of steps) {
    checkCancelled()
    yield
  }
}
