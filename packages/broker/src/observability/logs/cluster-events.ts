// Logs committed metadata changes: fenced brokers, ISR changes, offline partitions, and created or deleted topics.

import type { Clock, Timer } from '@streambus/base'
import { countedWithInternal } from '@streambus/base/format'
import { nextBackoffMs } from '@streambus/base/scheduling'
import { CLUSTER, detail, type EventKind } from '@streambus/diagnosis/history'
import { isInternalTopic } from '@streambus/protocol'
import type { EventDraft } from '../../cluster-view/history/event-writer.ts'
import type { MetadataImage, PartitionImage, RegisteredBroker, TopicImage } from '../../metadata/image.ts'
import { unsafeVersionWarning } from '../../metadata/protocol-version.ts'
import type { MetadataChangeLog } from '../../metadata/publisher.ts'
import type { Log } from './log.ts'

/** Partition changes are aggregated for this long before they are logged. The window doubles while changes continue. */
const WINDOW_MS_MIN = 1_000
const WINDOW_MS_MAX = 16_000
const EXAMPLES_MAX = 5
/** The maximum number of topics whose partitions an event of the history lists. */
const EVENT_TOPICS_MAX = 10

interface PartitionEvent {
  /** The log event. Null if only the history has the change. */
  readonly event: string | null
  /** The kind of event in the history, if it has one. */
  readonly kind?: EventKind
  readonly summary: (partitions: string, brokers: string) => string
}

const WENT_OFFLINE: PartitionEvent = {
  event: 'partitions_offline',
  kind: 'election',
  summary: partitions => `${partitions} went offline: no eligible replica can become the leader`
}
const CAME_ONLINE: PartitionEvent = {
  event: 'partitions_online',
  kind: 'election',
  summary: partitions => `${partitions} came back online`
}
const LEADER_CHANGED: PartitionEvent = {
  event: 'partition_leaders_changed',
  kind: 'election',
  summary: (partitions, brokers) => `leadership of ${partitions} moved to ${brokers}`
}
const ISR_SHRUNK: PartitionEvent = {
  event: 'isr_shrunk',
  summary: (partitions, brokers) => `${brokers} left the ISR of ${partitions}`
}
const ISR_EXPANDED: PartitionEvent = {
  event: 'isr_expanded',
  summary: (partitions, brokers) => `${brokers} joined the ISR of ${partitions}`
}
const REASSIGNMENT_STARTED: PartitionEvent = {
  event: null,
  kind: 'reassignment',
  summary: (partitions, brokers) => `the reassignment of ${partitions} to ${brokers} started`
}
const REASSIGNMENT_ENDED: PartitionEvent = {
  event: null,
  kind: 'reassignment',
  summary: (partitions, brokers) => `the reassignment of ${partitions} ended, with replicas on ${brokers}`
}

interface PartitionName {
  readonly topic: string
  readonly index: number
}

interface AggregatedEvent {
  /** The wall time of the first change. */
  readonly timeMs: number
  readonly partitions: Set<string>
  /** The partition indexes by topic. */
  readonly topics: Map<string, Set<number>>
  readonly brokers: Set<number>
  /** The brokers that have lost a leadership or a replica. */
  readonly formerBrokers: Set<number>
  /** Whether the change is a problem of its own, and not just what follows from a broker's shutdown or fencing. */
  isFailure: boolean
}

/** Adds an event to the cluster's history. */
type AddEvent = (draft: EventDraft) => void

/** Every broker logs the events of the whole cluster, so the log of any surviving broker is complete. */
export class ClusterEventLog {
  readonly #log: Log
  readonly #clock: Clock
  readonly #image: MetadataImage
  readonly #addEvent: AddEvent
  readonly #topics = new Map<string, TopicImage>()
  #brokers: ReadonlyMap<number, RegisteredBroker>
  readonly #pendingEvents = new Map<PartitionEvent, AggregatedEvent>()
  #timer: Timer | null = null
  #windowMs = WINDOW_MS_MIN
  #flushedMs = Number.NEGATIVE_INFINITY
  #versionWarning: string | null = null
  #isClosed = false

  /** The state of `image` at this moment is not logged, except for an unsafe metadata.version. */
  constructor(log: Log, clock: Clock, image: MetadataImage, addEvent: AddEvent = () => {}) {
    this.#addEvent = addEvent
    this.#log = log
    this.#clock = clock
    this.#image = image
    this.#brokers = new Map(image.brokers)
    for (const topic of image.topics()) this.#topics.set(topic.name, topic)
    this.#checkVersion()
  }

  /** Called after each metadata change, with the names of the topics that it affected. */
  changed(topicNames: Iterable<string>): void {
    if (this.#isClosed) return
    this.#compareBrokers()
    this.#checkVersion()
    for (const name of topicNames) this.#compareTopic(name)
    if (this.#pendingEvents.size === 0 || this.#timer !== null) return
    const isContinuing = this.#clock.monotonicMs() - this.#flushedMs < this.#windowMs
    this.#windowMs = nextBackoffMs(isContinuing ? this.#windowMs : 0, WINDOW_MS_MAX, WINDOW_MS_MIN)
    this.#timer = this.#clock.after(this.#windowMs, () => this.#flush())
  }

  /** Writes the pending lines and leaves no timer. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#flush()
  }

  #checkVersion(): void {
    const warning = unsafeVersionWarning(this.#image)
    if (warning !== null && warning !== this.#versionWarning)
      this.#log.warn(warning, { event: 'metadata_version_unsafe' })
    this.#versionWarning = warning
  }

  #compareBrokers(): void {
    const previousBrokers = this.#brokers
    const { brokers } = this.#image
    this.#brokers = new Map(brokers)
    for (const broker of brokers.values()) this.#compareBroker(previousBrokers.get(broker.nodeId), broker)
    for (const nodeId of previousBrokers.keys()) {
      if (brokers.has(nodeId)) continue
      this.#log.info(`broker ${nodeId} was unregistered`, { event: 'broker_unregistered', node_id: nodeId })
    }
  }

  #compareBroker(before: RegisteredBroker | undefined, after: RegisteredBroker): void {
    const name = `broker ${after.nodeId}`
    const fields = { node_id: after.nodeId, broker_epoch: after.epoch }
    const hasRegistered = before?.epoch !== after.epoch
    if (before !== undefined && isLive(before) && (hasRegistered || !isLive(after))) {
      if (after.isStopping) {
        this.#log.info(`${name} began a controlled shutdown`, { event: 'broker_controlled_shutdown', ...fields })
      } else {
        const cause = hasRegistered ? 'restarted without a controlled shutdown' : 'has exited or is unreachable'
        this.#log.warn(`${name} ${cause}, and was fenced`, { event: 'broker_fenced', ...fields })
      }
    }
    if (hasRegistered) this.#log.info(`${name} registered`, { event: 'broker_registered', ...fields })
    if (isLive(after) && (before === undefined || hasRegistered || !isLive(before))) {
      this.#log.info(`${name} is live and was unfenced`, { event: 'broker_unfenced', ...fields })
    }
  }

  #compareTopic(name: string): void {
    const before = this.#topics.get(name)
    const after = this.#image.topicByName(name)
    if (after === undefined) this.#topics.delete(name)
    else this.#topics.set(name, after)
    if (after === undefined || before?.id !== after.id) return
    for (const previous of before.partitions) {
      const current = after.partitions[previous.index]
      if (current === undefined || current === previous) continue
      this.#comparePartition({ topic: name, index: current.index }, previous, current)
      this.#compareReplicas({ topic: name, index: current.index }, previous, current)
    }
  }

  #comparePartition(name: PartitionName, before: PartitionImage, after: PartitionImage): void {
    if (after.leader === -1 && before.leader !== -1) this.#add(WENT_OFFLINE, name, before.leader).isFailure = true
    else if (after.leader !== before.leader) {
      const { formerBrokers } = this.#add(before.leader === -1 ? CAME_ONLINE : LEADER_CHANGED, name, after.leader)
      if (before.leader !== -1) formerBrokers.add(before.leader)
    }
    for (const nodeId of before.isr) {
      // Do not log an ISR shrink for a replica that a reassignment removed, because it has not fallen behind.
      if (after.isr.includes(nodeId) || !after.replicas.includes(nodeId)) continue
      const shrinkEvent = this.#add(ISR_SHRUNK, name, nodeId)
      const broker = this.#brokers.get(nodeId)
      shrinkEvent.isFailure ||= broker === undefined || isLive(broker)
    }
    for (const nodeId of after.isr) if (!before.isr.includes(nodeId)) this.#add(ISR_EXPANDED, name, nodeId)
  }

  /** A reassignment that only reorders or removes replicas ends in the change that starts it. */
  #compareReplicas(name: PartitionName, before: PartitionImage, after: PartitionImage): void {
    const isMoving = ({ adding = [], removing = [] }: PartitionImage): boolean => adding.length + removing.length > 0
    const hasOtherReplicas = before.replicas !== after.replicas && before.replicas.join() !== after.replicas.join()
    if (!hasOtherReplicas && isMoving(before) === isMoving(after)) return
    const targetIds = after.replicas.filter(id => after.removing?.includes(id) !== true)
    for (const nodeId of targetIds) {
      const { formerBrokers } = this.#add(isMoving(after) ? REASSIGNMENT_STARTED : REASSIGNMENT_ENDED, name, nodeId)
      for (const id of before.replicas) formerBrokers.add(id)
    }
  }

  #add(event: PartitionEvent, { topic, index }: PartitionName, nodeId: number): AggregatedEvent {
    const aggregate = this.#pendingEvents.get(event) ?? {
      timeMs: this.#clock.wallMs(),
      partitions: new Set(),
      topics: new Map(),
      brokers: new Set(),
      formerBrokers: new Set(),
      isFailure: false
    }
    // Reinsert the key, so that the most recent event is logged last.
    this.#pendingEvents.delete(event)
    this.#pendingEvents.set(event, aggregate)
    aggregate.partitions.add(`${topic}-${index}`)
    aggregate.topics.set(topic, (aggregate.topics.get(topic) ?? new Set<number>()).add(index))
    aggregate.brokers.add(nodeId)
    return aggregate
  }

  #flush(): void {
    this.#timer = null
    this.#flushedMs = this.#clock.monotonicMs()
    if (this.#pendingEvents.size === 0) return
    const totals = this.#totals()
    for (const [kind, aggregate] of this.#pendingEvents) {
      const { partitions, brokers, isFailure } = aggregate
      const ids = [...brokers].sort((a, b) => a - b)
      let internal = 0
      for (const [name, { size }] of aggregate.topics) if (isInternalTopic(name)) internal += size
      const count = countedWithInternal(partitions.size - internal, internal, 'partition')
      const message = kind.summary(count, `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`)
      if (kind.kind !== undefined) this.#addEvent(draftOf(kind.kind, message, aggregate))
      if (kind.event === null) continue
      const level = isFailure ? (kind === WENT_OFFLINE ? 'error' : 'warn') : 'info'
      const examples = [...partitions].slice(0, EXAMPLES_MAX).join(',')
      this.#log.write(level, message, {
        event: kind.event,
        partitions: partitions.size,
        node_ids: ids.join(','),
        examples,
        ...totals
      })
    }
    this.#pendingEvents.clear()
  }

  /** Counts the partitions that are offline or under-replicated now, after all the aggregated changes. */
  #totals(): { offline_now: number; under_replicated_now: number } {
    const totals = { offline_now: 0, under_replicated_now: 0 }
    for (const { partitions } of this.#topics.values()) {
      for (const { leader, isr, replicas } of partitions) {
        if (leader === -1) totals.offline_now++
        else if (isr.length < replicas.length) totals.under_replicated_now++
      }
    }
    return totals
  }
}

function draftOf(kind: EventKind, summary: string, aggregate: AggregatedEvent): EventDraft {
  const { timeMs, topics, brokers, formerBrokers } = aggregate
  const details = [...topics].slice(0, EVENT_TOPICS_MAX).map(([name, indexes]) => {
    const names = (): string => Array.from(indexes, index => `${name}-${index}`).join(', ')
    const text = indexes.size > EXAMPLES_MAX ? `${indexes.size} partitions of ${name}` : names()
    return detail(text, { about: { kind: 'topic', name } })
  })
  return {
    kind,
    timeMs,
    subject: CLUSTER,
    summary,
    details,
    omittedDetails: topics.size - details.length,
    brokers: [...new Set([...brokers, ...formerBrokers])].sort((a, b) => a - b),
    topics: [...topics.keys()]
  }
}

function isLive({ isFenced, isStopping }: RegisteredBroker): boolean {
  return !isFenced && !isStopping
}

/** The previous state of a topic, for detecting changes. */
interface TopicState {
  readonly id: string
  readonly partitions: number
  readonly configs: ReadonlyMap<string, string>
}

/** Logs created, deleted and changed topics. No rate limit is needed, as each line costs a durable metadata record. */
export class TopicLines {
  readonly #log: Log
  readonly #previousStates = new Map<string, TopicState>()

  /** Topics that already exist in `image` are not logged. */
  constructor(log: Log, image: MetadataImage) {
    this.#log = log
    for (const topic of image.topics()) this.#previousStates.set(topic.name, stateOf(topic))
  }

  /** Called after each metadata change, with the names of the topics that it affected. */
  changed(names: Iterable<string>, image: MetadataImage): void {
    for (const name of names) this.#logChanges(name, this.#previousStates.get(name), image.topicByName(name))
  }

  #logChanges(name: string, before: TopicState | undefined, topic: TopicImage | undefined): void {
    if (topic === undefined) this.#previousStates.delete(name)
    else this.#previousStates.set(name, stateOf(topic))
    // One metadata change can delete a topic and recreate it.
    const isSameTopic = before?.id === topic?.id
    if (before !== undefined && !isSameTopic) {
      this.#log.info('topic deleted', { event: 'topic_deleted', topic: name, topic_id: before.id })
    }
    if (topic === undefined) return
    const partitions = topic.partitions.length
    const fields = { topic: name, topic_id: topic.id, partitions }
    if (!isSameTopic || before === undefined) {
      const replicas = topic.partitions[0]?.replicas.length ?? 0
      this.#log.info('topic created', { event: 'topic_created', ...fields, replication_factor: replicas })
      return
    }
    if (partitions !== before.partitions) {
      this.#log.info('partitions added', { event: 'topic_partitions_added', ...fields })
    }
    const settings = changedNames(before.configs, topic.configs)
    if (settings.length === 0) return
    const message = 'topic configuration changed'
    this.#log.info(message, { event: 'topic_settings_changed', topic: name, settings: settings.join(',') })
  }
}

function stateOf({ id, partitions, configs }: TopicImage): TopicState {
  return { id, partitions: partitions.length, configs }
}

function changedNames(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): readonly string[] {
  if (before === after) return []
  const names = new Set([...before.keys(), ...after.keys()])
  return [...names].filter(name => before.get(name) !== after.get(name)).sort()
}

export function metadataChangeLog(log: Log, clock: Clock, image: MetadataImage, addEvent: AddEvent): MetadataChangeLog {
  const topics = new TopicLines(log, image)
  const events = new ClusterEventLog(log, clock, image, addEvent)
  return {
    changed(topicNames) {
      topics.changed(topicNames, image)
      events.changed(topicNames)
    },
    close: () => events.close()
  }
}
