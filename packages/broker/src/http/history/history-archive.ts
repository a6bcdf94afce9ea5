// Keeps seven days of graphs, the group timelines and the cluster's events on disk, and restores them after a restart.
import { waitAtMost } from '@streambus/base/scheduling'
import {
  type Archive,
  DAY_MS,
  type GroupSample,
  type History,
  type LagPoints,
  MEMORY_GROUPS_MAX,
  type Points,
  type Sample,
  type SeriesName,
  type TimeRange,
  WEEK_MS
} from '@streambus/console/history'
import type { EventTable } from '../../cluster-view/history/event-table.ts'
import type { GroupTimelines } from '../../coordinator/group/timeline.ts'
import { GuardedStore, type GuardedStoreOptions } from './guarded-store.ts'
import type { HistoryStore } from './history-store.ts'
import { hourOf, MINUTE_MS } from './hour-block.ts'

/** The resolution of the sparklines in group lists. */
const SPARKLINE_POINTS = 96
/** The longest wait for the store to close, so that a hung disk cannot block a broker shutdown. */
const CLOSE_MS_MAX = 2_000

export interface ArchiveOptions extends Omit<GuardedStoreOptions, 'onOpen'> {
  readonly timelines: GroupTimelines
  readonly events: EventTable
  readonly bytesMax: number
  /** Whether an fsync in this log directory is stalled. The store is not accessed during a stall. */
  readonly isStalled: () => boolean
}

/** The on-disk history. Its methods never reject. */
export class HistoryArchive implements Archive {
  readonly #options: ArchiveOptions
  readonly #store: GuardedStore
  #areTimelinesRestored = false
  #expiredHour = Number.NaN
  /** The write in flight. Until it completes, further samples are dropped instead of queued. */
  #pendingWrite: Promise<unknown> | null = null
  /** The position in the event table up to which the store is current, and the ids in the store. */
  #storedEvents = { sequence: 0, ids: new Set<string>() }
  #isEventWriteQueued = false

  constructor(options: ArchiveOptions) {
    this.#options = options
    this.#store = new GuardedStore({ ...options, onOpen: store => this.#onOpen(store) })
    options.timelines.markChanged(options.timelines.groups())
  }

  /**
   * Loads the last 24 hours from disk into an empty `history`. Does not create a missing store; the first write does.
   */
  async restore(history: History): Promise<void> {
    const { backend, directory, clock } = this.#options
    if (!backend.exists(directory)) return
    const lastDay = { fromMs: clock.wallMs() - DAY_MS, toMs: clock.wallMs() }
    await this.#store.read(async store => {
      history.restore(await store.clusterPoints({ ...lastDay, pointsMax: DAY_MS / MINUTE_MS }))
      for (const groupId of await store.laggiestGroups(lastDay, MEMORY_GROUPS_MAX)) {
        const { lagSeconds } = await store.lagPoints(groupId, { ...lastDay, pointsMax: SPARKLINE_POINTS })
        history.restoreGroup(groupId, lagSeconds)
      }
    })
  }

  /** Writes a cluster sample and the changed group timelines to the store. Deletes expired data once an hour. */
  async addCluster(timeMs: number, sample: Sample): Promise<void> {
    const { timelines, bytesMax, isStalled } = this.#options
    if (this.#pendingWrite !== null || isStalled()) return
    this.#pendingWrite = this.#store.write(async store => {
      if (this.#expiredHour !== hourOf(timeMs)) {
        timelines.expire(timeMs - WEEK_MS)
        await store.expire(timeMs, bytesMax)
        this.#expiredHour = hourOf(timeMs)
      }
      await store.addCluster(timeMs, sample)
      await this.#saveTimelines(store)
    })
    await this.#pendingWrite
    this.#pendingWrite = null
  }

  /** Writes the events that the store lacks. */
  async saveEvents(): Promise<void> {
    if (!this.#hasNewEvents || this.#isEventWriteQueued || this.#options.isStalled()) return
    this.#isEventWriteQueued = true
    await this.#store.write(store => this.#saveEvents(store))
    this.#isEventWriteQueued = false
  }

  async addGroups(timeMs: number, groups: readonly GroupSample[]): Promise<void> {
    if (groups.length === 0 || this.#options.isStalled()) return
    await this.#store.write(store => store.addGroups(timeMs, groups))
  }

  clusterPoints(range: TimeRange): Promise<Record<SeriesName, Points> | null> {
    return this.#read(store => store.clusterPoints(range))
  }

  lagPoints(groupId: string, range: TimeRange): Promise<LagPoints | null> {
    return this.#read(store => store.lagPoints(groupId, range))
  }

  async close(isClean: boolean): Promise<void> {
    const { timelines, clock } = this.#options
    const saveAndClose = async (): Promise<void> => {
      if (isClean && timelines.hasChanges) await this.#store.write(store => this.#saveTimelines(store))
      if (isClean && this.#hasNewEvents) await this.#store.write(store => this.#saveEvents(store))
      await this.#store.close()
    }
    await waitAtMost(clock, CLOSE_MS_MAX, saveAndClose())
  }

  async #read<T>(work: (store: HistoryStore) => Promise<T>): Promise<T | null> {
    return this.#options.isStalled() ? null : this.#store.read(work)
  }

  async #onOpen(store: HistoryStore): Promise<void> {
    const { timelines, events, clock } = this.#options
    const storedTimelines = await store.timelines()
    if (!this.#areTimelinesRestored) timelines.restore(storedTimelines)
    this.#areTimelinesRestored = true
    timelines.expire(clock.wallMs() - WEEK_MS)
    // Save all timelines again, because the store may be new or may have missed changes while it was failing.
    timelines.markChanged([...storedTimelines.keys(), ...timelines.groups()])
    const stored = await store.events()
    events.merge(stored)
    this.#storedEvents = { sequence: 0, ids: new Set(stored.events.map(({ id }) => id)) }
  }

  get #hasNewEvents(): boolean {
    return this.#options.events.sequence > this.#storedEvents.sequence
  }

  async #saveEvents(store: HistoryStore): Promise<void> {
    const { events } = this.#options
    const { sequence, ids } = this.#storedEvents
    const page = events.page(sequence)
    const deletedIds = [...ids].filter(id => events.get(id) === undefined)
    await store.saveEvents(page, deletedIds)
    for (const id of deletedIds) ids.delete(id)
    for (const { id } of page.events) ids.add(id)
    this.#storedEvents = { sequence: page.sequence, ids }
  }

  async #saveTimelines(store: HistoryStore): Promise<void> {
    const { timelines } = this.#options
    if (!timelines.hasChanges) return
    await store.saveTimelines(timelines.takeChanges().map(groupId => [groupId, timelines.eventsOf(groupId)]))
  }
}
