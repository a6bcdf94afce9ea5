// Starts and stops the cluster's history with the broker, and records the broker's restarts and its clients' versions.

import type { PeriodicTask } from '@streambus/base/scheduling'
import { detail, newestFirst, subjectKey } from '@streambus/diagnosis/history'
import type { EventDraft } from '../../cluster-view/history/event-writer.ts'
import type { HistoryArchive } from '../../http/history/history-archive.ts'
import type { HistoryRecorder } from '../../http/history/history-recorder.ts'
import { ClientVersions } from '../../observability/history/client-versions.ts'
import type { Instruments } from '../../observability/instruments.ts'
import type { BrokerContext } from './context.ts'

const CLIENT_VERSIONS_MS = 10_000
const VERSION = 'version'

export class BrokerHistory {
  readonly #context: BrokerContext
  readonly #clients: Instruments['clients']
  readonly #versions: ClientVersions
  #versionsTask: PeriodicTask | null = null
  #isRunning = false

  constructor(context: BrokerContext, clients: Instruments['clients']) {
    this.#clients = clients
    this.#context = context
    this.#versions = new ClientVersions(context.events)
  }

  /** Adds an event that every broker observes, if this broker is the active controller. */
  readonly addOnController = (draft: EventDraft): void => {
    if (this.#context.parts()?.isActiveController() === true) this.#context.addEvent(draft)
  }

  /** A broker without an admin port has no `recorder`. It stores nothing, and the other brokers fetch its events. */
  start(recorder: HistoryRecorder | null, createArchive: () => HistoryArchive | null, isAfterCrash: boolean): void {
    const { events, clock, tasks } = this.#context
    const startedMs = clock.wallMs()
    this.#isRunning = true
    if (recorder === null) return this.#addStart(startedMs, isAfterCrash)
    const archive = createArchive()
    events.start(() => void archive?.saveEvents())
    recorder.start(archive, () => this.#addStart(startedMs, isAfterCrash))
    this.#versionsTask = tasks.repeat(
      { name: 'client_versions', isCritical: false, intervalMs: CLIENT_VERSIONS_MS },
      () => this.#versions.update(this.#clients?.clients() ?? [])
    )
  }

  /** Called before the archive is closed. */
  stopping(isClean: boolean): void {
    const { events, addEvent, nodeId } = this.#context
    this.#versionsTask?.stop()
    if (isClean && this.#isRunning) {
      addEvent({ kind: 'broker', subject: this.#subject, summary: `broker ${nodeId} is shutting down` })
      events.flush()
    } else events.stop()
    this.#isRunning = false
  }

  stop(): void {
    this.#context.events.stop()
  }

  get #subject(): EventDraft['subject'] {
    return { kind: 'broker', name: String(this.#context.nodeId) }
  }

  #addStart(timeMs: number, isAfterCrash: boolean): void {
    const { events, addEvent, nodeId } = this.#context
    const { version } = this.#context.options
    const subject = this.#subject
    const [lastVersion] = events.table
      .all()
      .filter(event => event.kind === 'broker' && subjectKey(event.subject) === subjectKey(subject))
      .sort(newestFirst)
      .flatMap(({ details }) => details.filter(({ text }) => text === VERSION).map(({ newValue }) => newValue))
    const oldValue = lastVersion === version ? null : (lastVersion ?? null)
    const summary = `broker ${nodeId} started${isAfterCrash ? ' after an unclean shutdown' : ''}`
    addEvent({ kind: 'broker', timeMs, subject, summary, details: [detail(VERSION, { oldValue, newValue: version })] })
  }
}
