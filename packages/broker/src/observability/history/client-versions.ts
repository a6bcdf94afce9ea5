// Records when a client first connects with a library or a version that the history does not have.
import type { ClientUsage } from '@streambus/diagnosis'
import { detail, newestFirst } from '@streambus/diagnosis/history'
import type { EventHistory } from '../../cluster-view/history/event-history.ts'
import { EventWriter } from '../../cluster-view/history/event-writer.ts'
import { PROBE_CLIENT_ID, patternOf } from '../clients/names.ts'

/** The maximum number of versions that a broker remembers having checked. */
const SEEN_MAX = 20_000
/** Limits the work of one round if client ids are random. The remaining clients wait for the next round. */
const NEW_PER_ROUND_MAX = 100

export class ClientVersions {
  readonly #history: Pick<EventHistory, 'table' | 'writer'>
  /** Keeps a version whose event was evicted from being recorded again while its client stays connected. */
  readonly #seen = new Set<string>()
  /** A client's list of software is replaced when it changes, so each list needs one check. */
  readonly #checkedLists = new WeakSet<readonly string[]>()

  constructor(history: Pick<EventHistory, 'table' | 'writer'>) {
    this.#history = history
  }

  update(clients: readonly Pick<ClientUsage, 'clientId' | 'user' | 'hosts' | 'software'>[]): void {
    let newCount = 0
    for (const client of clients) {
      if (client.clientId === PROBE_CLIENT_ID || this.#checkedLists.has(client.software)) continue
      // The instances of one application differ only in a generated part of their ids.
      const name = patternOf(client.clientId)
      for (const software of client.software.toReversed()) {
        const key = `${software} ${name}`
        if (this.#seen.has(key)) continue
        if (this.#seen.size >= SEEN_MAX) this.#seen.clear()
        this.#seen.add(key)
        if (this.#record(name, software, client) && ++newCount >= NEW_PER_ROUND_MAX) return
      }
      this.#checkedLists.add(client.software)
    }
  }

  #record(name: string, software: string, client: Pick<ClientUsage, 'clientId' | 'user' | 'hosts'>): boolean {
    const { table, writer } = this.#history
    const id = EventWriter.sharedId('client-version', name, software)
    if (table.get(id) !== undefined) return false
    const earlier = table.all().filter(({ kind, subject }) => kind === 'client-version' && subject.name === name)
    const oldValue = earlier.sort(newestFirst)[0]?.details[0]?.newValue ?? null
    const { clientId, user, hosts } = client
    const isSameLibrary = oldValue?.split(' ')[0] === software.split(' ')[0]
    const news =
      oldValue === null ? 'for the first time' : isSameLibrary ? 'with a new version' : 'with another library'
    writer.addShared(id, {
      kind: 'client-version',
      subject: { kind: 'client', name },
      summary: `client ${name} connected ${news}`,
      details: [detail('software', { oldValue, newValue: software })],
      clients: [{ clientId, user: user === 'ANONYMOUS' ? null : user, host: hosts[0] ?? null }]
    })
    return true
  }
}
